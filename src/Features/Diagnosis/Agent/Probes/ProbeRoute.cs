using System.Text.Json;
using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.Entities;
using Fabric.FlowRecords.Agent;

namespace Fabric.Diagnosis.Agent;

/// <summary>The admin route of <c>fabric why --probe</c>. Nothing is sent before the probe is in the journal.</summary>
/// <param name="pods">Null without Kubernetes.</param>
internal sealed class ProbeRoute(Func<NodeState> state, EventLoop loop, EvidenceRecorder recorder, FirewallTracer tracer, ProbeTraffic traffic,
    TimeProvider time, PodTracker? pods = null) : IAdminRoutes
{
    /// <summary>Other agents may ask for probes too, so they must be of no use for a scan or a flood.</summary>
    private const int MaxRunning = 4, MaxPerMinute = 60, MaxUserLength = 253;

    private readonly Queue<DateTimeOffset> _started = [];
    private int _running;

    public IEnumerable<AdminRoute> Routes => [new(ProbeRequest.Path, ServeAsync, ProbeRequest.Parameter) { SendsTraffic = true }];

    private static ProbeRequest Parse(string? json)
    {
        try
        {
            var request = JsonSerializer.Deserialize(json ?? "", EvidenceResultJson.Default.ProbeRequest);
            var isValid = request is { User.Length: <= MaxUserLength, Targets.Length: <= ProbeRequest.MaxTargets }
                && request.Resolvers.Length + request.ResolverReplicas.Length <= ProbeRequest.MaxResolvers
                && request.Targets.Concat(request.ResolverReplicas).All(target => target is not null)
                && (request.Name is null || Uri.CheckHostName(request.Name) == UriHostNameType.Dns);
            return isValid ? request! : throw new JsonException();
        }
        catch (JsonException)
        {
            throw new AdminException(400, "the request is not a probe within the limits: use fabric why --probe of this agent's version",
                ProbeRequest.Parameter);
        }
    }

    private async Task ServeAsync(AdminRequest admin)
    {
        var request = Parse(admin[ProbeRequest.Parameter]);
        try
        {
            if (Interlocked.Increment(ref _running) > MaxRunning)
                throw new AdminException(429, $"{MaxRunning} probes are running on this node already: ask again");
            var (network, pod) = await loop.RunAsync(() => AdmitAsync(request));
            using var ns = network.Open();
            var probe = new ClientProbe(new ProbeSockets(ns, network.Addresses, request, traffic, time), network, tracer);
            await admin.WriteAsync(await probe.RunAsync(pod, admin.Aborted), EvidenceResultJson.Default.ProbeReport);
        }
        catch (Exception e) when (LocalNetwork.IsKernelError(e))
        {
            throw new AdminException(503, e.Message);
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    private async Task<(LocalNetwork, PodRecord?)> AdmitAsync(ProbeRequest request)
    {
        var now = time.GetUtcNow();
        while (_started.TryPeek(out var oldest) && (now - oldest).Duration() > TimeSpan.FromMinutes(1))
            _started.Dequeue();
        if (_started.Count == MaxPerMinute)
            throw new AdminException(429, $"this node has run {MaxPerMinute} probes within a minute: ask again later");
        var ofNode = LocalNodeAddresses.Of(state().Bridge.Configured);
        var network = LocalNetwork.OfPod(state(), request.Source)
            ?? (ofNode.Contains(request.Source) ? LocalNetwork.Host with { Addresses = ofNode } : null)
            ?? throw new AdminException(409, $"{request.Source} is neither this node's address, nor that of one of its pods on the default network");
        _started.Enqueue(now);
        var targets = request.Targets.Concat(request.ResolverReplicas).Select(target => target.Address).Union(request.Resolvers);
        if (await recorder.WriteAsync(new ProbeRecord(now, request.User, network.Pod, [.. targets], request.Port, request.Name)) is { } fault)
            throw new AdminException(503, $"the probe can't be journalled, so it is not run: {fault}");
        return (network, network.Pod is { } key ? pods?.Find(key) : null);
    }
}
