using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Diagnosis;

namespace Fabric.Capture;

/// <summary><c>fabric capture [SRC [DST]]</c>.</summary>
internal sealed class CaptureCommand(CommonOptions common, Kubectl kubectl, TimeProvider time)
{
    public const string Name = "capture";

    private const int IdLength = 8, MaxUserLength = 256, MaxSubjectLength = 700;

    private static readonly TimeSpan s_probeInterval = TimeSpan.FromSeconds(2);

    private readonly CaptureOptions _options = new(common);

    public Command Create()
    {
        var command = new Command(Name,
            "Captures the packets of SRC, or those between SRC and DST, into one pcapng file. Only for administrators. "
            + "It runs on all nodes concerned, or on those of --node A,B. Exit code 3: a node's packets are missing.");
        _options.AddTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    private static void Notify(string message) => ProgressLine.WriteMessage($"fabric: {message}");

    private static string Truncate(string text, int length) => text[..Math.Min(text.Length, length)];

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken interrupted)
    {
        var (query, settings) = (_options.ReadQuery(parsed), _options.ReadSettings(parsed));
        await using IClusterAccess access = parsed.GetValue(_options.ThroughKubectl)
            ? await KubectlAccess.OpenAsync(kubectl)
            : await SocketAccess.OpenAsync(parsed.GetValue(common.AdminSocket)!, parsed.GetValue(_options.NodeSockets) ?? [], time, interrupted);
        var user = access.ReadUserAsync(interrupted);
        using var planning = CancellationTokenSource.CreateLinkedTokenSource(interrupted);
        await using var plans = access.FollowPlansAsync(query, planning.Token).GetAsyncEnumerator(planning.Token);
        await plans.MoveNextAsync();
        var planned = plans.Current;
        foreach (var note in planned.Notes)
            Notify(note);
        var request = new CaptureRequest(RandomNumberGenerator.GetHexString(IdLength, lowercase: true), Truncate(await user, MaxUserLength),
            Truncate(planned.Subject, MaxSubjectLength), settings.HasPayload, (int)settings.Duration.TotalSeconds, settings.MaxBytes);

        using var output = OpenOutput(settings);
        var file = new CaptureFile(output.Stream, $"Capture {request.Id} of {request.Subject}", settings.MaxBytes, settings.MaxPackets, time);
        var run = new CaptureRun(access, request, file, time, Notify) { CheckOutput = WatchOutput(output, file) };
        var following = FollowAsync(plans, run);
        var reason = CaptureEndReason.Stopped;
        try
        {
            reason = await run.RunAsync(planned, interrupted);
            file.Complete();
        }
        catch (IOException) when (output.IsPipe)
        {
            // The reader has had enough.
        }
        catch (IOException e)
        {
            throw new CommandException(ExitCode.Failure, $"the capture has ended, because its file can't be written: {e.Message}", e);
        }
        finally
        {
            await planning.CancelAsync();
            await following;
        }
        var result = new CaptureResult(request.Id, request.Subject, output.Path, settings.HasPayload, reason, Math.Round(run.Duration.TotalSeconds, 1),
            file.Packets, file.Dropped, file.Bytes, file.Interfaces, [.. run.FailedNodes], [.. run.Warnings]);
        await WriteAsync(parsed, result, settings);
        return result.Missing.IsEmpty ? ExitCode.Ok : ExitCode.Unreachable;
    }

    private CaptureOutput OpenOutput(CaptureSettings settings) => settings.UsesWireshark ? CaptureOutput.StartWireshark() : CaptureOutput.Open(
        settings.Path ?? string.Create(CultureInfo.InvariantCulture, $"capture-{time.GetLocalNow():yyyyMMdd-HHmmss}.pcapng"), settings.Path is not null);

    /// <summary>Shows the progress, and notices a reader that has ended while no packets come.</summary>
    private Func<CaptureEndReason?> WatchOutput(CaptureOutput output, CaptureFile file)
    {
        var probed = time.GetTimestamp();
        return () =>
        {
            ProgressLine.Detail = $"{DiagnosisText.Count(file.Packets, "packet")}, {Humanize.Bytes(file.Bytes)}, {file.Dropped} dropped";
            if (output.IsPipe && time.GetElapsedTime(probed) >= s_probeInterval)
            {
                probed = time.GetTimestamp();
                file.Probe();
            }
            return output.HasReaderEnded ? CaptureEndReason.Stopped : null;
        };
    }

    private static async Task FollowAsync(IAsyncEnumerator<PlannedCapture> plans, CaptureRun run)
    {
        try
        {
            while (await plans.MoveNextAsync())
                run.Update(plans.Current);
            Notify("the agent that resolves the names is gone: new pods are now captured only on the nodes that already take part");
        }
        catch (OperationCanceledException)
        {
            // The capture has ended.
        }
    }

    private async Task WriteAsync(ParseResult parsed, CaptureResult result, CaptureSettings settings)
    {
        if (settings.Path != CaptureOutput.StandardOutput)
        {
            await ResultPrinter.WriteAsync(common, parsed, result, () => CaptureResultJson.Default.CaptureResult, (_, output) => result.Write(output));
            return;
        }
        ProgressLine.End();
        if (common.IsJson(parsed))
            TextOutput.Stderr.WriteDocument($"{JsonSerializer.Serialize(result, CaptureResultJson.Default.CaptureResult)}\n");
        else
            result.Write(TextOutput.Stderr);
    }
}
