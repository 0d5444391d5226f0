using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.History;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>The admin routes that serve this node's evidence: the recorded facts from which <c>fabric why</c> diagnoses connections.</summary>
/// <param name="traffic">Null if flow records are off.</param>
/// <param name="api">Null without Kubernetes.</param>
internal sealed class EvidenceServer(
    NodeReader reader, EventLoop loop, EvidenceRecorder recorder, ListenerScanner scanner, RouteScanner routes, TimeProvider time,
    ITrafficFile? traffic = null, IKubernetesApi? api = null) : IAdminRoutes
{
    private const int PageSize = 500;

    private const string UnstoredGap = "its newest connections are not stored yet, because Open vSwitch or conntrack answers slowly";

    /// <summary>Half of what a client waits. A hung Open vSwitch blocks the flow records, and that is when the other evidence matters.</summary>
    private static readonly TimeSpan s_trafficTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Limits concurrent queries, because each loads its whole time range into memory.</summary>
    private readonly SemaphoreSlim _queries = new(2);

    /// <summary>A flush of the flow records that has outlasted its timeout. Later queries don't wait for it again.</summary>
    private volatile Task _overdueFlush = Task.CompletedTask;

    public IEnumerable<AdminRoute> Routes =>
    [
        Serve(EvidenceRoutes.Pods, null), Serve(EvidenceRoutes.Name, null), Serve(EvidenceRoutes.Service, recorder.FlushAsync),
        Serve(EvidenceRoutes.Node, FlushAllAsync), Serve(EvidenceRoutes.Attempts, FlushAllAsync), Serve(EvidenceRoutes.Addresses, null),
        Serve(EvidenceRoutes.Contacts, FlushAllAsync), Serve(EvidenceRoutes.Prefixes, null), new(EvidenceRoutes.CurrentPodsPath, ListPodsAsync, "namespace"),
    ];

    /// <param name="flush">Flushes buffered evidence to disk.</param>
    private AdminRoute Serve<T>(EvidenceRoute<T> route, Func<Task>? flush) => new(route.Path, async request =>
    {
        await _queries.WaitAsync(request.Aborted);
        try
        {
            var query = EvidenceQuery.Parse(name => request[name], time.GetUtcNow());
            if (flush is not null)
                await loop.RunAsync(flush);
            var isBehind = !_overdueFlush.IsCompleted;
            var result = await Task.Run(() => route.ReadAsync(reader.JournalPath, query, request.Aborted), request.Aborted);
            if (result is NodeAttempts { Failure: { } failure })
                traffic?.Report(failure);
            if (isBehind && result is NodeAttempts attempts && attempts with { Gaps = attempts.Gaps.Add(UnstoredGap) } is T withGap)
                result = withGap;
            await request.WriteAsync(result, route.Json);
        }
        catch (TrafficFilterException e)
        {
            throw new AdminException(400, e.Message, e.Parameter, e.Value);
        }
        catch (Exception e) when (e is HistoryException or JournalException)
        {
            throw new AdminException(503, e.Message);
        }
        finally
        {
            _queries.Release();
        }
    }, EvidenceQuery.Parameters);

    private async Task FlushAllAsync()
    {
        await FlushTrafficAsync();
        scanner.AddHost();
        await scanner.FlushAsync();
        await routes.FlushAsync();
        await recorder.FlushAsync();
    }

    private async Task FlushTrafficAsync()
    {
        if (traffic is null || !_overdueFlush.IsCompleted)
            return;
        var flush = traffic.FlushAsync(CancellationToken.None);
        try
        {
            await flush.WaitAsync(s_trafficTimeout, time);
        }
        catch (TimeoutException) when (!flush.IsFaulted)
        {
            _overdueFlush = flush;
        }
    }

    private async Task ListPodsAsync(AdminRequest request)
    {
        if (request["namespace"] is not { } ns || !ns.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-'))
            throw new AdminException(400, "namespace must be a valid namespace name", "namespace", request["namespace"]);
        try
        {
            var pods = await loop.RunAsync(() => ReadPodsAsync(ns, request.Aborted));
            await request.WriteAsync(new PodList([.. pods]), EvidenceResultJson.Default.PodList);
        }
        catch (KubernetesException e)
        {
            throw new AdminException(503, e.Message);
        }
    }

    private async Task<List<ConnectionEnd>> ReadPodsAsync(string ns, CancellationToken cancellationToken)
    {
        var pods = new List<ConnectionEnd>();
        await foreach (var pod in api?.ListAllAsync(PodObject.Resource, new ObjectQuery(ns), PageSize, cancellationToken) ?? AsyncEnumerable.Empty<PodObject>())
        {
            if (PodInfoReader.IsTerminated(pod))
                continue;
            var addresses = (pod.Status?.PodIPs ?? []).Select(ip => IpAddress.ParseOrNull(ip.Ip));
            pods.Add(new ConnectionEnd(NodeName.TryParse(pod.Spec?.NodeName, null, out var node) ? node : null, $"{ObjectKey.Of(pod)}",
                [.. addresses.OfType<IpAddress>()], Period.Since(pod.Metadata.CreationTimestamp ?? DateTimeOffset.MinValue)));
        }
        return pods;
    }
}
