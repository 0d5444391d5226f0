using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Finds out which pod has an address that several name, by their <see cref="AddressPrecedence"/>s.</summary>
internal sealed class AddressOwners
{
    /// <summary>Addresses on further networks count for each network attachment by itself; null: the default network.</summary>
    private readonly Dictionary<(string? Attachment, IpAddress Address), PodInfo> _holders = [];

    /// <summary>Who else names an address. These are few.</summary>
    private readonly Dictionary<(string? Attachment, IpAddress Address), List<PodInfo>> _others = [];

    /// <summary>The pods that have not got all that they name, as they were given.</summary>
    private readonly Dictionary<(string Namespace, string Name), PodInfo> _reduced = [];

    /// <summary>The pod as it was given.</summary>
    /// <param name="reduced">As <see cref="Reduce"/> made it; null: it is not there.</param>
    public PodInfo? Given(PodInfo? reduced) => reduced is null ? null : _reduced.GetValueOrDefault(KeyOf(reduced)) ?? reduced;

    /// <summary>Puts one pod in the place of the other, which has the same name; null: there is none.</summary>
    /// <returns>Other pods that may have other addresses by that, as they were given.</returns>
    public IReadOnlyCollection<PodInfo> Replace(PodInfo? old, PodInfo? @new)
    {
        HashSet<PodInfo>? touched = null;
        foreach (var key in AddressesOf(old))
        {
            if (Leave(key, old!) is { } next)
                (touched ??= []).Add(next);
        }
        foreach (var key in AddressesOf(@new))
        {
            if (Enter(key, @new!) is { } last)
                (touched ??= []).Add(last);
        }
        if (old is not null)
            _reduced.Remove(KeyOf(old));
        return touched ?? (IReadOnlyCollection<PodInfo>)[];
    }

    /// <summary>The pod without the addresses that others have.</summary>
    public PodInfo Reduce(PodInfo pod)
    {
        if (AddressesOf(pod).All(key => IsSame(_holders[key], pod)))
        {
            _reduced.Remove(KeyOf(pod));
            return pod;
        }
        _reduced[KeyOf(pod)] = pod;
        return pod with
        {
            Addresses = pod.Addresses.RemoveAll(a => !IsSame(_holders[(null, a)], pod)),
            Networks = pod.Networks.SetItems(pod.Networks.Select(on =>
                KeyValuePair.Create(on.Key, on.Value.RemoveAll(a => !IsSame(_holders[(on.Key, a)], pod))))),
        };
    }

    /// <returns>Who has the address now, if that is somebody else.</returns>
    private PodInfo? Leave((string?, IpAddress) key, PodInfo pod)
    {
        var others = _others.GetValueOrDefault(key);
        if (!IsSame(_holders[key], pod))
        {
            others!.RemoveAll(other => IsSame(other, pod));
            if (others.Count == 0)
                _others.Remove(key);
            return null;
        }
        if (others is null)
        {
            _holders.Remove(key);
            return null;
        }
        var next = others.Aggregate((one, other) => IsBefore(one, other) ? one : other);
        others.Remove(next);
        if (others.Count == 0)
            _others.Remove(key);
        return _holders[key] = next;
    }

    /// <returns>Who has had the address until now, and loses it.</returns>
    private PodInfo? Enter((string?, IpAddress) key, PodInfo pod)
    {
        if (_holders.TryAdd(key, pod))
            return null;
        if (!_others.TryGetValue(key, out var others))
            _others[key] = others = [];
        var holder = _holders[key];
        if (IsBefore(holder, pod))
        {
            others.Add(pod);
            return null;
        }
        others.Add(holder);
        _holders[key] = pod;
        return holder;
    }

    /// <summary>Whether an address that both name is the first one's. Equal claims go by name, so that all agents agree.</summary>
    private static bool IsBefore(PodInfo one, PodInfo other)
    {
        var order = one.Claim.CompareTo(other.Claim);
        return order != 0 ? order > 0 : KeyOf(one).CompareTo(KeyOf(other)) < 0;
    }

    private static bool IsSame(PodInfo one, PodInfo other) => KeyOf(one) == KeyOf(other);

    private static (string Namespace, string Name) KeyOf(PodInfo pod) => (pod.Namespace, pod.Name);

    /// <summary>Each address once: the notes on further networks are others' and may repeat one.</summary>
    private static IEnumerable<(string?, IpAddress)> AddressesOf(PodInfo? pod) => pod is null ? []
        : pod.Addresses.Select(a => ((string?)null, a)).Concat(pod.Networks.SelectMany(on => on.Value.Select(a => ((string?)on.Key, a)))).Distinct();
}
