using System.Collections.Immutable;
using System.Globalization;
using ARSoft.Tools.Net;
using ARSoft.Tools.Net.Dns;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>The addresses that a DNS message gives for its question. Records outside the question's CNAME chain are ignored.</summary>
/// <param name="Name">The question. If the resolver has removed a search domain from it by a CNAME, as CoreDNS's autopath does, the shorter name.</param>
/// <param name="Aliases">The other names of the chain.</param>
internal sealed record DnsResponse(string Name, ImmutableArray<string> Aliases, ImmutableArray<(IpAddress Address, int TtlSeconds)> Addresses)
{
    /// <summary>Resolvers give up after 8 to 17 CNAMEs.</summary>
    private const int MaxChain = 20;

    /// <summary>A week (RFC 8767, 4).</summary>
    private const int MaxTtlSeconds = 604_800;

    private const int MaxNameLength = 253;

    private static readonly DnsResponse s_none = new("", [], []);

    /// <returns>Null if the message is malformed. A message that is no successful answer has no addresses.</returns>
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
            ? Follow(question.Name, message.AnswerRecords.Where(r => r.RecordClass == RecordClass.INet).ToLookup(r => TextOf(r.Name)))
            : s_none;
    }

    private static DnsResponse? Follow(DomainName question, ILookup<string, DnsRecordBase> records)
    {
        var (chain, ttl) = (new List<string> { TextOf(question) }, MaxTtlSeconds);
        while (records[chain[^1]].OfType<CNameRecord>().FirstOrDefault() is { } alias)
        {
            if (chain.Count > MaxChain)
                return null;

            chain.Add(TextOf(alias.CanonicalName));
            ttl = Math.Min(ttl, alias.TimeToLive);
        }

        if (chain.Any(name => name.Length is 0 or > MaxNameLength))
            return s_none;

        var asked = chain is [var first, var second, ..] && first.StartsWith($"{second}.", StringComparison.Ordinal) ? second : chain[0];
        return new DnsResponse(asked, [.. chain.Where(name => name != asked)],
        [
            // A TTL with the highest bit set counts as 0 (RFC 2181, 8).
            .. records[chain[^1]].OfType<AddressRecordBase>().Select(r => (IpAddress.From(r.Address), Math.Max(0, Math.Min(ttl, r.TimeToLive)))),
        ]);
    }

    /// <summary>In lower case. A label may contain any byte, and an escaped dot can't pass for a separator (RFC 1035, 5.1).</summary>
    private static string TextOf(DomainName name) => string.Join('.', name.Labels.Select(label => label.All(IsPlain) ? label.ToLowerInvariant()
        : string.Concat(label.Select(c => IsPlain(c) ? $"{char.ToLowerInvariant(c)}" : string.Create(CultureInfo.InvariantCulture, $"\\{(int)c:000}")))));

    private static bool IsPlain(char c) => char.IsAsciiLetterOrDigit(c) || c is '-' or '_';
}
