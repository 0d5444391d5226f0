using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Bgp.Agent;

/// <summary>The cluster's valid BGP objects, the oldest first, and the faults of the others.</summary>
/// <param name="Faults">By the objects' uids.</param>
internal sealed record BgpObjectSet(
    ImmutableArray<BgpPeer> Peers, ImmutableArray<BgpAdvertisement> Advertisements, ImmutableDictionary<string, BgpObjectFault> Faults);

/// <param name="Object">The object's kind and name, as in <c>BGPPeer tor</c>.</param>
internal sealed record BgpObjectFault(string Object, string Message);

/// <summary>Watches the BGPPeers, their Secrets and the BGPAdvertisements. Lives on the event loop.</summary>
internal sealed class BgpObjectSource(IKubernetesApi api, NodeOptions options, TimeProvider time, ILogger<BgpObjectSource> log, Func<double> jitter)
{
    private readonly Informer<BgpPeerObject, BgpPeerObject> _peers = new(api, BgpPeerObject.Resource, ObjectQuery.All, o => o, time, log, jitter);

    private readonly Informer<BgpAdvertisementObject, BgpAdvertisementObject> _advertisements =
        new(api, BgpAdvertisementObject.Resource, ObjectQuery.All, o => o, time, log, jitter);

    // One watch per Secret, because RBAC grants Secrets by name.
    private readonly Dictionary<string, SecretWatch> _secrets = new(StringComparer.Ordinal);
    private (long Changes, BgpObjectSet Set)? _cached;

    public ChangeSignal Changed { get; } = new();

    public IEnumerable<BgpPeerObject> Peers => _peers.Objects.Values;

    public IEnumerable<BgpAdvertisementObject> Advertisements => _advertisements.Objects.Values;

    /// <summary>Why the objects can't be watched at present; null if they can.</summary>
    public string? Fault => (_peers.Fault ?? _advertisements.Fault)?.Message;

    private string Namespace => options.Kubernetes!.Namespace;

    private IEnumerable<string> SecretNames => Peers.Select(peer => peer.Spec?.PasswordSecret?.Name).OfType<string>().Distinct(StringComparer.Ordinal);

    /// <returns>Returns the same instance until an object changes. Null until all watches have synced, because unread objects would look deleted.</returns>
    public BgpObjectSet? Read()
    {
        if (_cached is { } cached && cached.Changes == Changed.Count)
            return cached.Set;
        if (!_peers.HasSynced || !_advertisements.HasSynced
            || SecretNames.Any(name => _secrets.GetValueOrDefault(name)?.Informer is not ({ HasSynced: true } or { Fault.IsTransient: false })))
            return null;
        var faults = ImmutableDictionary.CreateBuilder<string, BgpObjectFault>(StringComparer.Ordinal);
        _cached = (Changed.Count, new BgpObjectSet(
            ReadValid(Peers, BgpPeerObject.Resource, peer => BgpPeerReader.Read(peer, ReadSecret), faults),
            ReadValid(Advertisements, BgpAdvertisementObject.Resource, BgpAdvertisementReader.Read, faults), faults.ToImmutable()));
        return _cached.Value.Set;
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                _peers.RunAsync(token), _advertisements.RunAsync(token), _advertisements.Changed.SubscribeAsync(Changed.Raise, token),
                _peers.Changed.SubscribeAsync(() => WatchSecrets(token), token),
            ], cancellationToken);
        }
        finally
        {
            foreach (var secret in _secrets.Values)
                secret.Stop();
        }
    }

    private static ImmutableArray<TRead> ReadValid<T, TRead>(
        IEnumerable<T> objects, ResourceKind kind, Func<T, TRead> read, ImmutableDictionary<string, BgpObjectFault>.Builder faults)
        where T : IApiObject
    {
        var valid = ImmutableArray.CreateBuilder<TRead>();
        foreach (var o in objects.OrderBy(o => o.Metadata.CreationTimestamp))
        {
            try
            {
                valid.Add(read(o));
            }
            catch (FormatException e)
            {
                faults[o.Metadata.Uid!] = new BgpObjectFault($"{kind.Kind} {o.Metadata.Name}", e.Message);
            }
        }
        return valid.ToImmutable();
    }

    private ImmutableSortedDictionary<string, byte[]> ReadSecret(string name) => _secrets[name].Informer switch
    {
        { HasSynced: false } => throw new FormatException(
            $"spec.passwordSecret: the agents may not read the Secret {Namespace}/{name}: add it to the chart's bgp.passwordSecrets"),
        { Objects.IsEmpty: true } => throw new FormatException($"spec.passwordSecret: there is no Secret {Namespace}/{name}: create it"),
        var informer => informer.Objects.Values.First().Data ?? ImmutableSortedDictionary<string, byte[]>.Empty,
    };

    private void WatchSecrets(CancellationToken cancellationToken)
    {
        foreach (var name in _secrets.Keys.Except(SecretNames).ToList())
        {
            _secrets.Remove(name, out var unused);
            unused!.Stop();
        }
        foreach (var name in SecretNames.Except(_secrets.Keys).ToList())
        {
            // No logger, because the BGPPeer's status reports problems with its Secret.
            var informer = new Informer<SecretObject, SecretObject>(
                api, SecretObject.Resource, new ObjectQuery(Namespace, FieldSelector: $"metadata.name={name}"), o => o, time, NullLogger.Instance, jitter);
            var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            _secrets[name] = new SecretWatch(informer, stop);
            _ = TaskGroup.RunAsync(token => [informer.Changed.SubscribeAsync(Changed.Raise, token), informer.RunAsync(token)], stop.Token);
        }
        Changed.Raise();
    }

    private sealed record SecretWatch(Informer<SecretObject, SecretObject> Informer, CancellationTokenSource Source)
    {
        public void Stop()
        {
            Source.Cancel();
            Source.Dispose();
        }
    }
}
