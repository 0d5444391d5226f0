using System.Globalization;
using System.Text;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>
/// Releases the pod's IPAM lease when the agent can't answer a DEL. Some runtimes ignore the error and never repeat the DEL, and CNI SPEC 1.1
/// wants a DEL to do what it can.
/// </summary>
internal static class IpamRelease
{
    private const int DeadlineMs = 60_000;

    /// <summary>Returns the outcome for the error's details; empty if the call is not a DEL or has no IPAM plugin.</summary>
    public static string TryRelease(PluginInvocation call)
    {
        if (call.Command != "DEL" || TopLevelJson.String(TopLevelJson.Object(call.Stdin, "ipam"), "type") is not { Length: > 0 } plugin)
            return "";
        var result = DelegatedPlugin.Run(new CniExecFrame(0, plugin, [], call.Stdin), call.Path, new Deadline(DeadlineMs));
        var log = Encoding.UTF8.GetString(result.Stderr.Span);
        if (result.Outcome is CniExecOutcome.NotFound or CniExecOutcome.NotStarted)
            return "the pod's address was not released: " + log;
        // Runtimes read a plugin's log from stderr, so pass on what the delegated plugin wrote.
        _ = Descriptors.WriteAll(2, result.Stderr.Span);
        return result.Outcome == CniExecOutcome.Exited && result.Status == 0
            ? "IPAM plugin " + plugin + " has released the pod's address"
            : "the pod's address was not released: IPAM plugin " + plugin + " failed (" + result.Outcome + " "
                + result.Status.ToString(CultureInfo.InvariantCulture) + ") and said: " + Encoding.UTF8.GetString(result.Stdout.Span);
    }
}
