using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;

namespace Fabric.Policy;

/// <summary>Assigns the conntrack labels of domain names for one change of the rules. No two names share a label.</summary>
/// <remarks>
/// Connections keep a label after its rules are gone, and rule ids are reused. So a label is a hash of the name, and is greater than any id. The labels of
/// removed names are not remembered: the secret key keeps a tenant from constructing a name that gets one of them.
/// </remarks>
internal sealed class DomainLabels
{
    private readonly ImmutableArray<byte> _key;
    private readonly Dictionary<string, uint> _byDomain = new(StringComparer.Ordinal);

    /// <summary>Includes the labels that this change removes, because open connections carry them.</summary>
    private readonly HashSet<uint> _taken = [];

    /// <summary>The labels that an earlier release gave to several names. None of them keeps it, because it may be on another name's connections.</summary>
    private readonly HashSet<uint> _shared = [];

    public DomainLabels(IEnumerable<PolicyRule> journalled, ImmutableArray<byte> key)
    {
        _key = key;
        foreach (var rules in journalled.Where(rule => rule.Domain is not null).GroupBy(rule => rule.DomainLabel))
        {
            _taken.Add(rules.Key);
            if (rules.Any(rule => rule.Domain != rules.First().Domain))
                _shared.Add(rules.Key);
            else
                _byDomain.TryAdd(rules.First().Domain!, rules.Key);
        }
    }

    /// <summary>The label for a journalled rule with a domain name: its own, unless another name has that too.</summary>
    public uint Keep(PolicyRule rule) => _shared.Contains(rule.DomainLabel) ? Assign(rule.Domain!) : rule.DomainLabel;

    /// <summary>The label for a new rule: that of the name's other rules, or else an unused one.</summary>
    public uint Assign(string domain)
    {
        if (_byDomain.TryGetValue(domain, out var label))
            return label;

        var hash = SHA256.HashData([.. _key, .. Encoding.UTF8.GetBytes(domain)]);
        while (!_taken.Add(label = BinaryPrimitives.ReadUInt32BigEndian(hash) | ~UsedRules.MaxId))
            hash = SHA256.HashData(hash);
        return _byDomain[domain] = label;
    }
}
