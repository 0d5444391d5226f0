using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cluster.Kubernetes;

/// <summary>
/// The cluster's AddressPools, and the Services and EgressAddresses that ask for their addresses. An instance serves one term of the singletons' holder,
/// and runs once.
/// </summary>
/// <remarks>Used on one loop.</remarks>
public sealed class KubernetesAddressObjects : IAddressObjects
{
    private readonly TimeProvider _time;
    private readonly Informer<AddressPoolObject, AddressPoolObject> _pools;
    private readonly Informer<ServiceObject, Asking?> _services;
    private readonly EndpointNodes _endpoints;
    private readonly Informer<EgressAddressObject, EgressAddressObject> _egresses;
    private readonly AddressObjectWriter _writer;
    private readonly ChangeSignal _answered = new();
    private AddressAnswers _answers = AddressAnswers.None;
    private (object Pools, object Services, object Endpoints, object Egresses, AddressSightings Sightings)? _taken;

    /// <param name="node">Whom Events on Services name as their source.</param>
    /// <param name="report">Receives a sentence about a failure, once for as long as it lasts.</param>
    public KubernetesAddressObjects(IKubernetesApi api, NodeName node, TimeProvider time, Action<string> report)
    {
        _time = time;
        // A cluster whose manifests are of an earlier release lacks the kind.
        _pools = new(api, AddressPoolObject.Resource, ObjectQuery.All, p => p, time, report) { MayBeAbsent = true };
        _services = new(api, ServiceObject.Resource, ObjectQuery.All, Asking.Of, time, report);
        _endpoints = new EndpointNodes(api, time, report);
        _egresses = new(api, EgressAddressObject.Resource, ObjectQuery.All, e => e, time, report) { MayBeAbsent = true };
        _writer = new AddressObjectWriter(api, node, time, report);
    }

    public ChangeSignal Changed { get; } = new();

    public AddressSightings? Look()
    {
        if (!_pools.HasSynced || !_services.HasSynced || !_egresses.HasSynced)
            return null;
        if (_services.Objects.Values.Any(s => s?.Sighting.IsLocal == true) && !_endpoints.AreKnown())
            return null;
        if (_taken is not { } taken || !ReferenceEquals(taken.Pools, _pools.Objects) || !ReferenceEquals(taken.Services, _services.Objects)
            || !ReferenceEquals(taken.Endpoints, _endpoints.Version) || !ReferenceEquals(taken.Egresses, _egresses.Objects))
            _taken = taken = (_pools.Objects, _services.Objects, _endpoints.Version, _egresses.Objects, Sightings());
        return taken.Sightings;
    }

    public void Answer(AddressAnswers answers)
    {
        _answers = answers;
        _answered.Raise();
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await Task.WhenAll(_pools.RunAsync(cancellationToken), PassOnAsync(_pools.Changed, cancellationToken),
                _services.RunAsync(cancellationToken), PassOnAsync(_services.Changed, cancellationToken),
                _endpoints.RunAsync(cancellationToken), PassOnAsync(_endpoints.Changed, cancellationToken),
                _egresses.RunAsync(cancellationToken), PassOnAsync(_egresses.Changed, cancellationToken), WriteAsync(cancellationToken));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    private AddressSightings Sightings()
    {
        var pools = _pools.Objects.Values.OrderByDescending(p => p.Spec?.Priority ?? 0).ThenBy(p => p.Metadata.Name, StringComparer.Ordinal).ToList();
        return new AddressSightings(
            [.. pools.Select(AddressPoolReader.Read)],
            [
                .. _services.Objects.Values.OfType<Asking>().Select(s => s.Sighting with
                {
                    Pools = [.. pools.Where(p => AddressPoolReader.IsFor(p, s.Metadata)).Select(p => p.Metadata.Name!)],
                    Places = s.Sighting.IsLocal ? _endpoints.Of(s.Sighting.Ref.Namespace, s.Sighting.Ref.Name) : null,
                }),
                .. _egresses.Objects.Values.Select(e => EgressAddressReader.Read(e) with
                {
                    Pools = [.. pools.Where(p => AddressPoolReader.IsForEgress(p, e.Metadata)).Select(p => p.Metadata.Name!)],
                }),
            ]);
    }

    private async Task PassOnAsync(ChangeSignal changed, CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = changed.Count;
            Changed.Raise();
            await changed.WaitAsync(seen, cancellationToken);
        }
    }

    // Every change of the objects leads to new answers, so it is enough to wait for answers.
    private async Task WriteAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var seen = _answered.Count;
            var next = await _writer.WriteAsync(_pools.Objects.Values, _egresses.Objects.Values,
                [.. _services.Objects.Values.OfType<Asking>().Select(s => s.Sighting), .. _egresses.Objects.Values.Select(EgressAddressReader.Read)], _answers,
                cancellationToken);
            // Timers count whole milliseconds; rounded down, one would fire just before the moment that it is for.
            var due = next is { } left ? TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds)) : Timeout.InfiniteTimeSpan;
            await using var timer = _time.CreateTimer(_ => _answered.Raise(), null, due, Timeout.InfiniteTimeSpan);
            await _answered.WaitAsync(seen, cancellationToken);
        }
    }

    /// <summary>A Service of which something is to be known, with the labels that pools select by.</summary>
    private sealed record Asking(ClaimSighting Sighting, ObjectMeta Metadata)
    {
        public static Asking? Of(ServiceObject service) => ServiceAskReader.Read(service) is { } sighting
            ? new Asking(sighting, new ObjectMeta(service.Metadata.Name, service.Metadata.Namespace, Labels: service.Metadata.Labels))
            : null;
    }
}
