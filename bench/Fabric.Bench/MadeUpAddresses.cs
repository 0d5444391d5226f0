using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Cluster;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Bench;

/// <summary>Services of type LoadBalancer and a pool with an address for each, as the Kubernetes API would have them. Answers take effect at once.</summary>
internal sealed class MadeUpAddresses(int services) : IKubernetesLink, IAddressObjects
{
    private static readonly AddressRange Pool = AddressRange.Parse("198.18.0.0-198.19.255.255");

    private readonly Dictionary<string, AddressClaim> _services = Enumerable.Range(0, services).Select(Service).ToDictionary(s => s.Ref.Uid);
    private int _nodes;

    /// <summary>How many Services have an address in their status.</summary>
    public int Served { get; private set; }

    public ChangeSignal Changed { get; } = new();

    public string? Fault => null;

    /// <summary>One more Service asks for an address.</summary>
    public void Add()
    {
        var added = Service(_services.Count);
        _services.Add(added.Ref.Uid, added);
        Changed.Raise();
    }

    AddressObservation? IAddressObjects.Snapshot() => new(
        [new PoolObservation(new ObjectRef("AddressPool", "", "public", "pool", "1"), 1, default, [Pool])], [.. _services.Values]);

    public void SetDesiredStatus(AddressStatuses statuses)
    {
        foreach (var (uid, answer) in statuses.Claims)
        {
            if (answer.Addresses is not { IsEmpty: false } addresses || !_services[uid].StatusAddresses.IsEmpty)
                continue;
            _services[uid] = _services[uid] with { StatusAddresses = addresses };
            Served++;
        }
    }

    public Task RunAsync(CancellationToken cancellationToken) => Unchanging.RunAsync(Changed, cancellationToken);

    public Task<string?> WaitForNodeUidAsync(CancellationToken cancellationToken) => Task.FromResult<string?>($"object-{++_nodes}");

    public Task<string?> ReadClusterUidAsync(CancellationToken cancellationToken) => Task.FromResult<string?>(null);

    public INodeObjects FollowNodes() => new Unchanging();

    private static AddressClaim Service(int number)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"web-{number:00000}");
        return new AddressClaim(new ObjectRef("Service", "shop", name, $"uid-{name}", "1"), [false], [], ["public"]);
    }

    /// <summary>Node objects, which have not been read.</summary>
    private sealed class Unchanging : INodeObjects
    {
        public ChangeSignal Changed { get; } = new();

        ImmutableSortedDictionary<NodeName, NodeObservation>? INodeObjects.Snapshot() => null;

        public Task<bool?> IsDeletedAsync(NodeName node, string objectUid, CancellationToken cancellationToken) => Task.FromResult<bool?>(null);

        public Task<ImmutableSortedDictionary<Cidr, NodeName>?> ReadReportedPodCidrsAsync(CancellationToken cancellationToken) =>
            Task.FromResult<ImmutableSortedDictionary<Cidr, NodeName>?>(ImmutableSortedDictionary<Cidr, NodeName>.Empty);

        public void SetAbsentAgents(ImmutableSortedDictionary<NodeName, AbsentAgent> absent)
        {
        }

        public Task RunAsync(CancellationToken cancellationToken) => RunAsync(Changed, cancellationToken);

        public static async Task RunAsync(ChangeSignal changed, CancellationToken cancellationToken)
        {
            while (!cancellationToken.IsCancellationRequested)
            {
                try
                {
                    await changed.WaitAsync(changed.Count, cancellationToken);
                }
                catch (OperationCanceledException)
                {
                    return;
                }
            }
        }
    }
}
