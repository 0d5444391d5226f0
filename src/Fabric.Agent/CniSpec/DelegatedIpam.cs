using System.Diagnostics;
using System.Text.Json;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniSpec;

/// <summary>Builds the frames for a delegated IPAM plugin and interprets its replies. Pure: the CNI server sends the frames.</summary>
/// <remarks>
/// ADD: run <see cref="ForwardFrame"/> before anything is created. If the attachment fails afterwards, run <see cref="UndoFrame"/> in the same call,
/// and answer with the attachment's error, not the undo's.
/// A plugin whose ADD failed is not undone, because the runtime's DEL follows (CNI SPEC 1.1, section 2).
/// DEL: run the plugin after the flows are gone, even without a record of the attachment, because a lease may outlive the record.
/// An agent that dies between ADD and its answer leaves the lease as it is: only a call from the runtime can run the plugin on the host.
/// </remarks>
public static class DelegatedIpam
{
    // CNI 1.1.0 introduced GC and STATUS: plugins of an older configuration don't know the commands.
    private const string FirstWithGcAndStatus = "1.1.0";

    /// <summary>The exec request that makes the CNI binary forward this call to its IPAM plugin, or null if there is nothing to forward.</summary>
    public static CniExecFrame? ForwardFrame(CniRequest request, uint id)
    {
        ArgumentNullException.ThrowIfNull(request);
        var configuration = request.Configuration;
        if (configuration.Ipam is not { } ipam)
            return null;
        if (request.Command is CniCommand.Gc or CniCommand.Status && configuration.CniVersion != FirstWithGcAndStatus)
            return null;
        return new CniExecFrame(id, ipam.Type, [], configuration.Raw);
    }

    /// <summary>The exec request (a DEL) that releases the addresses which the plugin assigned for this ADD.</summary>
    public static CniExecFrame? UndoFrame(CniRequest request, uint id) => ForwardFrame(request, id) is { } run
        ? run with { Environment = [new CniEnvOverride("CNI_COMMAND", "DEL")] }
        : null;

    /// <summary>Interprets the plugin's exit status and output.</summary>
    public static IpamOutcome Interpret(CniRequest request, CniExecResultFrame exit)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(exit);
        var plugin = request.Configuration.Ipam?.Type ?? throw new ArgumentException("the call has no IPAM plugin", nameof(request));
        if (exit.Outcome == CniExecOutcome.Exited && exit.Status == 0)
        {
            if (request.Command != CniCommand.Add)
                return new IpamOutcome.Done();
            return CniResultReader.ReadIpam(exit.Stdout, out var fault) is { } result
                ? new IpamOutcome.Leased(result)
                : new IpamOutcome.Failed(CniErrors.DelegateFailed(plugin, "its result is unusable: " + fault, request.Correlation));
        }
        return new IpamOutcome.Failed(ReadPluginError(plugin, request, exit) ?? Failure(plugin, request, exit));
    }

    /// <summary>The error object that the plugin printed, if it did.</summary>
    private static CniError? ReadPluginError(string plugin, CniRequest request, CniExecResultFrame exit)
    {
        if (exit.Outcome != CniExecOutcome.Exited)
            return null;
        try
        {
            using var document = JsonDocument.Parse(exit.Stdout);
            var json = document.RootElement;
            if (json.ValueKind != JsonValueKind.Object || CniJson.Int(json, "code", 1, int.MaxValue) is not { } code)
                return null;
            return CniErrors.FromDelegate(
                plugin, code, CniJson.String(json, "msg"), CniJson.String(json, "details"), request.Correlation);
        }
        catch (Exception e) when (e is JsonException or CniJsonException or InvalidOperationException)
        {
            // The plugin printed no CNI error, so only its exit code and its log can be reported.
            return null;
        }
    }

    private static CniError Failure(string plugin, CniRequest request, CniExecResultFrame exit)
    {
        var log = System.Text.Encoding.UTF8.GetString(exit.Stderr.Span);
        var cause = exit.Outcome switch
        {
            CniExecOutcome.Exited => FormattableString.Invariant($"it exited with {exit.Status} and printed no CNI error"),
            CniExecOutcome.Signaled => FormattableString.Invariant($"signal {exit.Status} ended it"),
            CniExecOutcome.NotFound => $"{log}; install it, or correct ipam.type",
            CniExecOutcome.NotStarted => log,
            CniExecOutcome.TimedOut => "it did not end in time and was killed",
            CniExecOutcome.OutputTooLong => "it printed more than 768 KiB and was killed",
            _ => throw new UnreachableException(exit.Outcome.ToString()),
        };
        return CniErrors.DelegateFailed(plugin, cause, request.Correlation, exit.Outcome is CniExecOutcome.NotFound or CniExecOutcome.NotStarted ? "" : log);
    }
}

/// <summary>The outcome of running a delegated IPAM plugin.</summary>
public abstract record IpamOutcome
{
    private IpamOutcome()
    {
    }

    /// <summary>ADD: the addresses to use.</summary>
    public sealed record Leased(IpamResult Result) : IpamOutcome;

    /// <summary>DEL, CHECK, GC and STATUS: success, without output.</summary>
    public sealed record Done : IpamOutcome;

    /// <summary>The plugin failed; for STATUS its error is the answer, for GC one of the failures to report.</summary>
    public sealed record Failed(CniError Error) : IpamOutcome;
}
