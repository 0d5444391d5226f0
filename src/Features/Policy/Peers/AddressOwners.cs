using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Decides which pod owns an address that several pods claim, by their <see cref="AddressPrecedence"/>.</summary>
internal sealed class AddressOwners
{
    /// <summary>Addresses on secondary networks are tracked separately for each network attachment; null is the default network.</summary>
    private readonly Dictionary<(string? Attachment, IpAddress Address), PodInfo> _owners = [];

    /// <summary>The other pods that claim an address. There are few of them.</summary>
    private readonly Dictionary<(string? Attachment, IpAddress Address), List<PodInfo>> _contenders = [];

    /// <summary>The original form of the pods that do not own all addresses that they claim.</summary>
    private readonly Dictionary<(string Namespace, string Name), PodInfo> _originals = [];

    /// <summary>The pod in its original form.</summary>
    /// <param name="reduced">The result of <see cref="WithOwnedAddresses"/>; null if the pod does not exist.</param>
    public PodInfo? GetOriginal(PodInfo? reduced) => reduced is null ? null : _originals.GetValueOrDefault(KeyOf(reduced)) ?? reduced;

    /// <summary>Replaces a pod with another of the same name. Either may be null.</summary>
    /// <returns>The other pods whose addresses may have changed as a result, in their original form.</returns>
    public IReadOnlyCollection<PodInfo> Replace(PodInfo? old, PodInfo? @new)
    {
        HashSet<PodInfo>? affected = null;
        foreach (var key in AddressesOf(old))
        {
            if (RemoveClaim(key, old!) is { } next)
                (affected ??= []).Add(next);
        }
        foreach (var key in AddressesOf(@new))
        {
            if (AddClaim(key, @new!) is { } previousOwner)
                (affected ??= []).Add(previousOwner);
        }
        if (old is not null)
            _originals.Remove(KeyOf(old));
        return affected ?? (IReadOnlyCollection<PodInfo>)[];
    }

    /// <summary>The pod without the addresses that other pods own.</summary>
    public PodInfo WithOwnedAddresses(PodInfo pod)
    {
        if (AddressesOf(pod).All(key => IsSame(_owners[key], pod)))
        {
            _originals.Remove(KeyOf(pod));
            return pod;
        }
        _originals[KeyOf(pod)] = pod;
        return pod with
        {
            Addresses = pod.Addresses.RemoveAll(a => !IsSame(_owners[(null, a)], pod)),
            Networks = pod.Networks.SetItems(pod.Networks.Select(network =>
                KeyValuePair.Create(network.Key, network.Value.RemoveAll(a => !IsSame(_owners[(network.Key, a)], pod))))),
        };
    }

    /// <returns>The new owner of the address, if it passes to another pod.</returns>
    private PodInfo? RemoveClaim((string?, IpAddress) key, PodInfo pod)
    {
        var others = _contenders.GetValueOrDefault(key);
        if (!IsSame(_owners[key], pod))
        {
            others!.RemoveAll(other => IsSame(other, pod));
            if (others.Count == 0)
                _contenders.Remove(key);
            return null;
        }
        if (others is null)
        {
            _owners.Remove(key);
            return null;
        }
        var next = others.Aggregate((first, other) => HasPrecedence(first, other) ? first : other);
        others.Remove(next);
        if (others.Count == 0)
            _contenders.Remove(key);
        return _owners[key] = next;
    }

    /// <returns>The previous owner, if it loses the address.</returns>
    private PodInfo? AddClaim((string?, IpAddress) key, PodInfo pod)
    {
        if (_owners.TryAdd(key, pod))
            return null;
        if (!_contenders.TryGetValue(key, out var others))
            _contenders[key] = others = [];
        var owner = _owners[key];
        if (HasPrecedence(owner, pod))
        {
            others.Add(pod);
            return null;
        }
        others.Add(owner);
        _owners[key] = pod;
        return owner;
    }

    /// <summary>Whether the first pod owns an address that both claim. Ties are broken by name, so that all agents agree.</summary>
    private static bool HasPrecedence(PodInfo first, PodInfo other)
    {
        var order = first.Precedence.CompareTo(other.Precedence);
        return order != 0 ? order > 0 : KeyOf(first).CompareTo(KeyOf(other)) < 0;
    }

    private static bool IsSame(PodInfo first, PodInfo other) => KeyOf(first) == KeyOf(other);

    private static (string Namespace, string Name) KeyOf(PodInfo pod) => (pod.Namespace, pod.Name);

    /// <summary>Returns each address once: other software writes the annotations for secondary networks, and may repeat an address.</summary>
    private static IEnumerable<(string?, IpAddress)> AddressesOf(PodInfo? pod) => pod is null ? []
        : pod.Addresses.Select(a => ((string?)null, a))
            .Concat(pod.Networks.SelectMany(network => network.Value.Select(a => ((string?)network.Key, a)))).Distinct();
}
