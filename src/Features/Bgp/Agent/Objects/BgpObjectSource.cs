using System.Collections.Immutable;
using System.Runtime.CompilerServices;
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
internal sealed class BgpObjectSource
{
    private readonly IKubernetesApi _api;
    private readonly NodeOptions _options;
    private readonly TimeProvider _time;
    private readonly Func<double> _jitter;

    // One watch per Secret, because RBAC grants Secrets by name.
    private readonly Dictionary<string, SecretWatch> _secrets = new(StringComparer.Ordinal);

    /// <summary>How many BGPPeers name each Secret.</summary>
    private readonly SortedDictionary<string, int> _secretUsers = new(StringComparer.Ordinal);

    /// <summary>The last version of each object, to tell a change of its status from others.</summary>
    private readonly Dictionary<(string Kind, ObjectKey Key), IApiObject> _previous = [];

    /// <summary>The valid BGPPeers that depend on no Secret, so that a change of one object does not parse the others.</summary>
    private readonly ConditionalWeakTable<BgpPeerObject, BgpPeer> _parsedPeers = [];

    private (long Changes, BgpObjectSet Set)? _cached;
    private bool _hasSpecChanged;

    public BgpObjectSource(IKubernetesApi api, NodeOptions options, TimeProvider time, ILogger<BgpObjectSource> log, Func<double> jitter)
    {
        (_api, _options, _time, _jitter) = (api, options, time, jitter);
        (PeerInformer, AdvertisementInformer) = (Watch(BgpPeerObject.Resource), Watch(BgpAdvertisementObject.Resource));

        Informer<T, T> Watch<T>(ResourceKind<T> kind)
            where T : class, IApiObject =>
            new(api, kind, ObjectQuery.All, o => o, time, log, jitter) { OnChanged = (key, o) => OnChanged((kind.Kind, key), o) };
    }

    /// <summary>Raised when the result of <see cref="Read"/> or <see cref="Fault"/> may have changed, so not for a new status.</summary>
    public ChangeSignal Changed { get; } = new();

    public Informer<BgpPeerObject, BgpPeerObject> PeerInformer { get; }

    public Informer<BgpAdvertisementObject, BgpAdvertisementObject> AdvertisementInformer { get; }

    public IEnumerable<BgpPeerObject> Peers => PeerInformer.Objects.Values;

    public IEnumerable<BgpAdvertisementObject> Advertisements => AdvertisementInformer.Objects.Values;

    /// <summary>Why the objects can't be watched at present; null if they can.</summary>
    public string? Fault => (PeerInformer.Fault ?? AdvertisementInformer.Fault)?.Message;

    private string Namespace => _options.Kubernetes!.Namespace;

    private IEnumerable<string> SecretNames => _secretUsers.Keys;

    /// <returns>Returns the same instance until an object changes. Null until all watches have synced, because unread objects would look deleted.</returns>
    public BgpObjectSet? Read()
    {
        if (_cached is { } cached && cached.Changes == Changed.Count)
            return cached.Set;
        if (!PeerInformer.HasSynced || !AdvertisementInformer.HasSynced
            || SecretNames.Any(name => _secrets.GetValueOrDefault(name)?.Informer is not ({ HasSynced: true } or { Fault.IsTransient: false })))
            return null;
        var faults = ImmutableDictionary.CreateBuilder<string, BgpObjectFault>(StringComparer.Ordinal);
        _cached = (Changed.Count, new BgpObjectSet(
            ReadValid(Peers, BgpPeerObject.Resource, ReadPeer, faults),
            ReadValid(Advertisements, BgpAdvertisementObject.Resource, BgpAdvertisementReader.Read, faults), faults.ToImmutable()));
        return _cached.Value.Set;
    }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            (bool, bool, string?) reported = default;
            await TaskGroup.RunAsync(token =>
            [
                PeerInformer.RunAsync(token), AdvertisementInformer.RunAsync(token), AdvertisementInformer.Changed.SubscribeAsync(() => Report(token), token),
                PeerInformer.Changed.SubscribeAsync(() => Report(token), token),
            ], cancellationToken);

            void Report(CancellationToken token)
            {
                var watches = (PeerInformer.HasSynced, AdvertisementInformer.HasSynced, Fault);
                if (!_hasSpecChanged && watches == reported)
                    return;
                (_hasSpecChanged, reported) = (false, watches);
                WatchSecrets(token);
                Changed.Raise();
            }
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

    private BgpPeer ReadPeer(BgpPeerObject peer) =>
        peer.Spec?.PasswordSecret is null ? _parsedPeers.GetValue(peer, o => BgpPeerReader.Read(o, ReadSecret)) : BgpPeerReader.Read(peer, ReadSecret);

    private ImmutableSortedDictionary<string, byte[]> ReadSecret(string name) => _secrets[name].Informer switch
    {
        { HasSynced: false } => throw new FormatException(
            $"spec.passwordSecret: the agents may not read the Secret {Namespace}/{name}: add it to the chart's bgp.passwordSecrets"),
        { Objects.IsEmpty: true } => throw new FormatException($"spec.passwordSecret: there is no Secret {Namespace}/{name}: create it"),
        var informer => informer.Objects.Values.First().Data ?? ImmutableSortedDictionary<string, byte[]>.Empty,
    };

    /// <param name="current">Null if the object was deleted.</param>
    private void OnChanged((string Kind, ObjectKey Key) key, IApiObject? current)
    {
        _previous.Remove(key, out var previous);
        if (current is not null)
            _previous[key] = current;
        if (previous is BgpPeerObject { Spec.PasswordSecret.Name: { } unused } && --_secretUsers[unused] == 0)
            _secretUsers.Remove(unused);
        if (current is BgpPeerObject { Spec.PasswordSecret.Name: { } used })
            _secretUsers[used] = _secretUsers.GetValueOrDefault(used) + 1;
        _hasSpecChanged |= (previous?.Metadata, current?.Metadata) is not ({ Generation: not null } before, { } after)
            || (before.Uid, before.Generation) != (after.Uid, after.Generation) || !LabelsOf(before).SequenceEqual(LabelsOf(after));

        static IEnumerable<KeyValuePair<string, string>> LabelsOf(ObjectMeta meta) => meta.Labels?.AsEnumerable() ?? [];
    }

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
                _api, SecretObject.Resource, new ObjectQuery(Namespace, FieldSelector: $"metadata.name={name}"), o => o, _time, NullLogger.Instance, _jitter);
            var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            _secrets[name] = new SecretWatch(informer, stop);
            _ = TaskGroup.RunAsync(token => [informer.Changed.SubscribeAsync(Changed.Raise, token), informer.RunAsync(token)], stop.Token);
        }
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
