using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Compatibility.Agent;

/// <summary>Watches ovn4nfv's NetworkChaining objects (service function chains) and their pods. Not thread-safe.</summary>
/// <remarks>
/// A cluster without such objects needs one watch. The first chain adds the watches of Networks and ProviderNetworks, and each label selector of a chain
/// adds a pod watch. Errors are not reported: a cluster that never had the plugin lacks the CRDs, and other watchers report an unreachable API server.
/// </remarks>
public sealed class ChainWatcher(IKubernetesApi api, TimeProvider time)
{
    /// <summary>The annotations that list a pod's secondary interfaces (docs/reference/compatibility.md).</summary>
    private static readonly string[] s_annotations = ["k8s.plugin.opnfv.org/ovnInterfaces", "ovnIfaceList"];

    private readonly Informer<Ovn4nfvObject, Ovn4nfvObject> _chains = CreateInformer(api, "NetworkChaining", time);
    private readonly Informer<Ovn4nfvObject, Ovn4nfvObject>[] _networks = [CreateInformer(api, "Network", time), CreateInformer(api, "ProviderNetwork", time)];
    private readonly Dictionary<ObjectQuery, (Informer<PodObject, ObservedPod> Pods, CancellationTokenSource Cancellation, Task Run)> _pods = [];

    /// <summary>Raised whenever the result of <see cref="Snapshot"/> changes.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>All chains, each with its plan or an error; null until all objects that they refer to have been read.</summary>
    public ImmutableArray<(Ovn4nfvObject Object, NetworkChain? Chain, ChainPlan? Plan, string? Fault)>? Snapshot() =>
        _chains.HasSynced && (_chains.Objects.IsEmpty || _networks.All(n => n.HasSynced))
            && PodQueries().All(q => _pods.TryGetValue(q, out var pods) && pods.Pods.HasSynced)
            ? [.. _chains.Objects.Values.Where(o => o.Metadata.DeletionTimestamp is null).Select(PlanChain)]
            : null;

    /// <summary>Runs the watches until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        _chains.RunAsync(token), WatchNetworksAsync(token), WatchPodsAsync(token),
        .. _networks.Select(n => n.Changed.SubscribeAsync(Changed.Raise, token)),
    ], cancellationToken);

    /// <summary>Watches networks only once a chain exists, because every agent runs this and most clusters have no chain.</summary>
    private async Task WatchNetworksAsync(CancellationToken cancellationToken)
    {
        await _chains.Changed.UntilAsync(() => !_chains.Objects.IsEmpty, cancellationToken);
        await TaskGroup.RunAsync(token => [.. _networks.Select(n => n.RunAsync(token))], cancellationToken);
    }

    private async Task WatchPodsAsync(CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                var version = _chains.Changed.Count;
                var desired = PodQueries().ToHashSet();
                foreach (var stale in _pods.Keys.Where(q => !desired.Contains(q)).ToArray())
                    await StopWatchAsync(stale);
                foreach (var query in desired.Where(q => !_pods.ContainsKey(q)))
                {
                    var pods = new Informer<PodObject, ObservedPod>(api, PodObject.Resource, query, ObservedPod.Of, time, NullLogger.Instance);
                    var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                    _pods[query] = (pods, stop, Task.WhenAll(pods.RunAsync(stop.Token), pods.Changed.SubscribeAsync(Changed.Raise, stop.Token)));
                }
                Changed.Raise();
                await _chains.Changed.WaitAsync(version, cancellationToken);
            }
        }
        finally
        {
            foreach (var query in _pods.Keys.ToArray())
                await StopWatchAsync(query);
        }
    }

    private async Task StopWatchAsync(ObjectQuery query)
    {
        _pods.Remove(query, out var watch);
        watch.Cancellation.Cancel();
        try
        {
            await watch.Run;
        }
        catch (OperationCanceledException)
        {
            // This is the normal exit of a cancelled informer.
        }
        watch.Cancellation.Dispose();
    }

    private IEnumerable<ObjectQuery> PodQueries() => _chains.Objects.Values.Select(Read).Where(r => r.Chain is not null)
        .SelectMany(r => r.Chain!.Hops.Select(h => new ObjectQuery(r.Chain.Namespace, h))).Distinct();

    private static (NetworkChain? Chain, string? Fault) Read(Ovn4nfvObject stored)
    {
        try
        {
            return (NetworkChain.Read(stored), null);
        }
        catch (FormatException e)
        {
            return (null, e.Message);
        }
    }

    private (Ovn4nfvObject, NetworkChain?, ChainPlan?, string?) PlanChain(Ovn4nfvObject stored)
    {
        var (chain, fault) = Read(stored);
        if (chain is null)
            return (stored, null, null, fault);
        try
        {
            var plan = ChainPlan.Of(
                ObjectKey.Of(stored).ToString(), chain, NetworkByName, NetworkBySubnet, hop => PodsOf(new ObjectQuery(chain.Namespace, hop)));
            return (stored, chain, plan, null);
        }
        catch (FormatException e)
        {
            return (stored, chain, null, e.Message);
        }
    }

    private List<ChainPod> PodsOf(ObjectQuery query) =>
        [.. _pods[query].Pods.Objects.Values.Where(p => p.Pod is not null).OrderBy(p => p.CreatedAt).Select(p => p.Pod!)];

    /// <param name="part">A network's name, or <c>net=VALUE</c> to find the network by its label.</param>
    private ChainNetwork? NetworkByName(string part)
    {
        var all = _networks.SelectMany(n => n.Objects.Values);
        var label = part.StartsWith("net=", StringComparison.Ordinal) ? part["net=".Length..] : null;
        var found = all.FirstOrDefault(n => label is null ? n.Metadata.Name == part : n.Metadata.Labels?.GetValueOrDefault("net") == label)
            ?? all.FirstOrDefault(n => n.Metadata.Name == label);
        return found is null ? null : NetworkFrom(found);
    }

    private ChainNetwork? NetworkBySubnet(Cidr addresses)
    {
        var all = _networks.SelectMany(n => n.Objects.Values).Select(NetworkFrom).OfType<ChainNetwork>().ToArray();
        return all.FirstOrDefault(n => n.Subnet == addresses) ?? all.FirstOrDefault(n => n.Subnet.Overlaps(addresses));
    }

    /// <summary>Null if the object's network has no IPv4 addresses.</summary>
    private static ChainNetwork? NetworkFrom(Ovn4nfvObject stored) => Ovn4nfvSpecReader.Read(stored) is var (name, desired)
        && desired.Subnets.FirstOrDefault(s => !s.Cidr.IsV6) is { } subnet ? new ChainNetwork(name, subnet.Cidr) : null;

    private static Informer<Ovn4nfvObject, Ovn4nfvObject> CreateInformer(IKubernetesApi api, string kind, TimeProvider time) => new(
        api, Ovn4nfvKind.All.Single(k => k.Resource.Kind == kind).Resource, ObjectQuery.All,
        o => o, time, NullLogger.Instance) { ListsFromCache = true, IsOptional = true };

    /// <param name="Pod">Null while the pod is not running.</param>
    private sealed record ObservedPod(DateTimeOffset? CreatedAt, ChainPod? Pod)
    {
        public static ObservedPod Of(PodObject pod)
        {
            var (metadata, node) = (pod.Metadata, pod.Spec?.NodeName);
            var annotation = s_annotations.Select(n => metadata.Annotations?.GetValueOrDefault(n)).FirstOrDefault(n => n is not null);
            var isRunning = pod.Status?.Phase == "Running" && metadata.DeletionTimestamp is null && NodeName.Validate(node ?? "") is null;
            return new ObservedPod(metadata.CreationTimestamp,
                isRunning ? new ChainPod(metadata.Namespace!, metadata.Name!, metadata.Uid!, new NodeName(node!), ParseInterfaces(annotation)) : null);
        }

        /// <summary>Parses a pod's interface annotation. Invalid entries are skipped, because any user who can edit the pod can write it.</summary>
        private static ImmutableArray<ChainInterface> ParseInterfaces(string? annotation)
        {
            try
            {
                using var json = JsonDocument.Parse(annotation ?? "[]");
                return
                [
                    .. json.RootElement.EnumerateArray().Select(e =>
                        AddressPrefix.TryParse(Text(e, "ip_address"), CultureInfo.InvariantCulture, out var address) && !address.Address.IsV6
                        && MacAddress.TryParse(Text(e, "mac_address"), CultureInfo.InvariantCulture, out var mac)
                            ? new ChainInterface(address.Address, mac) : null)
                        .OfType<ChainInterface>(),
                ];
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException)
            {
                return [];
            }
        }

        private static string? Text(JsonElement element, string name) =>
            element.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;
    }
}
