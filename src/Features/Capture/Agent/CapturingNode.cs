using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Capture.Agent;

/// <summary>What a capture needs of the agent. Any thread.</summary>
internal interface ICapturingNode
{
    /// <summary>Another object whenever a pod's interface has changed.</summary>
    object PodsVersion { get; }

    Task<List<WantedTap>> SelectAsync(CapturePlan plan);

    /// <returns>Null once the event is in the journal; otherwise why it may not be.</returns>
    Task<string?> JournalAsync(CaptureEvent e);
}

/// <param name="pods">Null without Kubernetes.</param>
internal sealed class CapturingNode(NodeOptions options, EventLoop loop, IEntityHost host, Func<NodeState> state, KnownPods? pods = null) : ICapturingNode
{
    private static readonly TimeSpan s_writeTimeout = TimeSpan.FromSeconds(10);

    private readonly PersistenceId _stream = CaptureEvent.Stream(options.NodeName);
    private long _lastSequenceNr;

    public object PodsVersion => state().Ports;

    public async Task<List<WantedTap>> SelectAsync(CapturePlan plan)
    {
        var selection = new TapSelection(plan, options.NodeName);
        var taps = await loop.RunAsync(() => Task.FromResult(selection.OfPods(state(), LabelsOf).ToList()));
        if (selection.IncludesNode)
        {
            using var netlink = RouteNetlink.Open();
            taps.AddRange(selection.OfNode(state(), netlink.ListLinks()));
        }
        return taps;
    }

    public Task<string?> JournalAsync(CaptureEvent e) => loop.RunAsync(async () =>
    {
        // The number of a failed write is skipped, because its event may be in the journal all the same.
        _lastSequenceNr = Math.Max(_lastSequenceNr, state().Observed.GetValueOrDefault(_stream)) + 1;
        var observe = new ClusterObserver.Observe(e with { Source = _stream, SequenceNr = _lastSequenceNr });
        return await host.AskAsync(ClusterObserver.Id(_stream), observe, new AskContext(CorrelationId.None, s_writeTimeout)) switch
        {
            AskResult.Replied => null,
            AskResult.Unavailable unavailable => unavailable.Reason,
            var other => $"{other}",
        };
    });

    private IReadOnlyDictionary<string, string>? LabelsOf(PodRef pod) => pods?.Find(pod.Namespace, pod.Name)?.PolicyInfo?.Labels;
}
