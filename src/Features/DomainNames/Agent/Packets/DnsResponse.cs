using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using ARSoft.Tools.Net;
using ARSoft.Tools.Net.Dns;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>The addresses with which a DNS message answers its question. Records that are unrelated to the question are ignored.</summary>
/// <param name="Name">The question. If the resolver has removed a search domain from it by a CNAME, as CoreDNS's autopath does, the shorter name.</param>
/// <param name="Aliases">The other names in the CNAME chain.</param>
internal sealed record DnsResponse(string Name, ImmutableArray<string> Aliases, ImmutableArray<(IpAddress Address, int TtlSeconds)> Addresses)
{
    /// <summary>Resolvers give up after 8 to 17 CNAMEs.</summary>
    private const int MaxChain = 20;

    /// <summary>A week (RFC 8767, 4).</summary>
    private const int MaxTtlSeconds = 604_800;

    private const int MaxNameLength = 253;

    private static readonly DnsResponse s_none = new("", [], []);

    /// <summary>The CNAME records of the chain, and the SRV, SVCB and HTTPS records at its end.</summary>
    public ImmutableArray<DnsAlias> Links { get; init; } = [];

    /// <summary>The addresses that the additional section has for the targets of those SRV, SVCB and HTTPS records.</summary>
    public ImmutableArray<DnsResponse> Targets { get; init; } = [];

    /// <returns>Null if the message is malformed. Only a successful response has addresses.</returns>
    public static DnsResponse? Read(ReadOnlyMemory<byte> bytes)
    {
        DnsMessage message;
        try
        {
            message = DnsMessage.Parse(bytes.ToArray());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The parser has no exception type of its own.
            return null;
        }

        return message is { IsQuery: false, OperationCode: OperationCode.Query, ReturnCode: ReturnCode.NoError, Questions: [var question] }
            ? FollowCnameChain(TextOf(question.Name), ByName(message.AnswerRecords), message.AdditionalRecords)
            : s_none;
    }

    private static ILookup<string, DnsRecordBase> ByName(List<DnsRecordBase> records) =>
        records.Where(r => r.RecordClass == RecordClass.INet).ToLookup(r => TextOf(r.Name));

    private static DnsResponse? FollowCnameChain(string question, ILookup<string, DnsRecordBase> records, List<DnsRecordBase> additional)
    {
        var (chain, links, ttl) = (new List<string> { question }, new List<DnsAlias>(), MaxTtlSeconds);
        while (records[chain[^1]].OfType<CNameRecord>().FirstOrDefault() is { } alias)
        {
            if (chain.Count > MaxChain)
                return null;
            links.Add(new DnsAlias(chain[^1], TextOf(alias.CanonicalName), TtlOf(alias)));
            chain.Add(links[^1].Target);
            ttl = Math.Min(ttl, TtlOf(alias));
        }
        if (!chain.All(IsName))
            return s_none;
        var queriedName = chain is [var first, var second, ..] && first.StartsWith($"{second}.", StringComparison.Ordinal) ? second : chain[0];
        var last = records[chain[^1]].ToArray();
        DnsAlias[] services = [.. last.Select(r => new DnsAlias(chain[^1], TargetOf(r, chain[^1]), TtlOf(r))).Where(s => IsName(s.Target))];
        return new DnsResponse(queriedName, [.. chain.Where(name => name != queriedName)],
            [.. last.SelectMany(AddressesOf, (record, address) => (Unmap(address), Math.Min(ttl, TtlOf(record))))])
        {
            Links = [.. links, .. services.Where(service => service.Target != service.Name)],
            Targets = services.Length == 0 ? [] : TargetsOf(services, ByName(additional)),
        };
    }

    /// <returns>Empty if the record points to no host. Priority 0 makes an SVCB record an alias (RFC 9460, 2.5).</returns>
    private static string TargetOf(DnsRecordBase record, string owner) => record switch
    {
        SrvRecord service => TextOf(service.Target),
        SvcBRecord { Priority: > 0, Target.LabelCount: 0 } => owner,
        SvcBRecord binding => TextOf(binding.Target),
        _ => "",
    };

    /// <summary>A record's address, or its SVCB address hints.</summary>
    /// <remarks>Hints count for the record's own name and not for its target, because no resolver checks them against the target's zone.</remarks>
    private static IEnumerable<IPAddress> AddressesOf(DnsRecordBase record) => record switch
    {
        AddressRecordBase address => [address.Address],
        SvcBRecord { Priority: > 0 } binding => binding.Parameters.Values.SelectMany(HintsOf),
        _ => [],
    };

    /// <summary>The library exposes hints only in their presentation format, as in <c>ipv4hint=192.0.2.1,192.0.2.2</c>.</summary>
    private static IEnumerable<IPAddress> HintsOf(ServiceBindingParameterBase parameter)
    {
        if (parameter.Key is not (ServiceBindingParameterKey.IPv4Hint or ServiceBindingParameterKey.IPv6Hint))
            return [];
        return $"{parameter}".Split('=', ',').Skip(1).Select(text => IPAddress.TryParse(text, out var address) ? address : null).OfType<IPAddress>();
    }

    /// <summary>The targets' addresses in the additional section. A target must not be an alias (RFC 2782), so only its own address records count.</summary>
    private static ImmutableArray<DnsResponse> TargetsOf(DnsAlias[] services, ILookup<string, DnsRecordBase> additional) =>
    [
        .. services.Select(service => service.Target).Distinct().Select(target =>
            new DnsResponse(target, [], [.. additional[target].OfType<AddressRecordBase>().Select(r => (Unmap(r.Address), TtlOf(r)))])),
    ];

    /// <summary>A connection to an IPv4-mapped address leaves the pod as IPv4 (RFC 4291, 2.5.5.2).</summary>
    private static IpAddress Unmap(IPAddress address) => IpAddress.From(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    private static bool IsName(string name) => name.Length is > 0 and <= MaxNameLength;

    /// <summary>A TTL with the highest bit set counts as 0 (RFC 2181, 8).</summary>
    private static int TtlOf(DnsRecordBase record) => Math.Clamp(record.TimeToLive, 0, MaxTtlSeconds);

    /// <summary>Formats a name in lower case. Special bytes are escaped, so that a dot in a label is not taken for a separator (RFC 1035, 5.1).</summary>
    private static string TextOf(DomainName name) => string.Join('.', name.Labels.Select(label => label.All(IsPlain) ? label.ToLowerInvariant()
        : string.Concat(label.Select(c => IsPlain(c) ? $"{char.ToLowerInvariant(c)}" : string.Create(CultureInfo.InvariantCulture, $"\\{(int)c:000}")))));

    private static bool IsPlain(char c) => char.IsAsciiLetterOrDigit(c) || c is '-' or '_';
}

/// <summary>A record that points from one name to another.</summary>
internal sealed record DnsAlias(string Name, string Target, int TtlSeconds);
