using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The result of tracing a probe through the flows.</summary>
/// <param name="EndsAtHost">Whether the bridge hands it to the host, as it does for a Service that kube-proxy serves.</param>
/// <param name="OverridingPolicy">The cluster-wide policy that overrides the check's own policies, or null.</param>
internal sealed record ProbeTrace(bool IsAnswered, bool EndsAtHost, string Verdict, string? OverridingPolicy = null);

/// <summary>
/// Traces probes as <c>fabric trace</c> does. The journals come through kubectl, because the network between the agents may be what is broken.
/// </summary>
internal sealed class PodTraces : IAsyncDisposable
{
    public const string DownloadCheck = "journal-download";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fabric-check-");
    private readonly PacketEvaluator _evaluator = PacketEvaluator.ForRecordedFlows();
    private readonly CheckRun _run;
    private JournalSet? _journals;

    private PodTraces(CheckRun run) => _run = run;

    /// <summary>Holds a warning if the journals could not be read, so that nothing can be traced.</summary>
    public List<CheckResult> Results { get; } = [];

    public static async Task<PodTraces> FetchAsync(CheckRun run, ClusterNode[] nodes)
    {
        var traces = new PodTraces(run);
        try
        {
            var journals = await JournalSet.OpenAsync(await Task.WhenAll(nodes.Select(traces.FetchAsync)), run.Interrupted);
            traces._journals = journals;
            await journals.LoadStateAtAsync(null, run.Interrupted);
        }
        catch (Exception e) when (e is CommandException or HistoryException or JournalException)
        {
            var message = $"the results are not compared with the flows: {e.Message}";
            traces.Results.Add(KubectlExec.IsStreamError(e.Message)
                ? CheckResult.Warn(DownloadCheck, message, KubectlExec.Remedy)
                : CheckResult.Warn("trace", message, "use the fabric command of the agents' version"));
        }
        catch
        {
            await traces.DisposeAsync();
            throw;
        }
        return traces;
    }

    /// <returns>Null without the journals, and for a DNS query.</returns>
    public async Task<ProbeTrace?> TraceAsync(PodProbe sent)
    {
        var probe = sent.Probe;
        if (Results.Count > 0 || probe.Kind == ProbeKind.Dns)
            return null;
        var query = new PacketQuery(new PacketEndpoint($"{sent.Source.Namespace}/{sent.Source.Name}", null), new PacketEndpoint(null, probe.Address),
            probe.Kind is ProbeKind.Udp or ProbeKind.UdpWhole ? PacketProtocol.Udp : PacketProtocol.Tcp, (ushort)probe.Port, IsEstablished: false);
        var exchange = await _evaluator.TraceAsync(_journals!.Nodes, query, _run.Interrupted);
        return new ProbeTrace(exchange.IsAnswered, exchange.Packet?.Outcome is PacketOutcome.ToHost, exchange.ToString(),
            ITraceStep.All.Select(step => step.FindOverride(exchange)).OfType<string>().FirstOrDefault());
    }

    public async ValueTask DisposeAsync()
    {
        if (_journals is not null)
            await _journals.DisposeAsync();
        await _evaluator.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    private async Task<string> FetchAsync(ClusterNode node)
    {
        var bundle = Path.Combine(_folder.FullName, node.Name + JournalBundle.Extension);
        // An export needs at least one event, and this range includes the test pods' attachments.
        var export = node.AgentExecArgs("fabric", "journal", "export", "-", $"--since={_run.PodTimeout.TotalSeconds + 300:0}s");
        await ExecDownload.RetryAsync(bundle, () => _run.Kubectl.SaveAsync(export, bundle, _run.Interrupted));
        return await JournalBundle.UnpackAsync(bundle, Path.Combine(_folder.FullName, node.Name), _run.Interrupted);
    }
}
