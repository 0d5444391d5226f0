using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Options;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>The agent's options for DNS interception, which policies with domain names need.</summary>
/// <param name="RecordsAll">Whether the answers of pods without domain rules are recorded too.</param>
/// <param name="Resolvers">The trusted resolvers that are given by address.</param>
/// <param name="DetectsResolvers">Whether the cluster's DNS Service and NodeLocal DNSCache are trusted too.</param>
/// <param name="MaxAddresses">An address counts once for each of its names.</param>
public sealed record DnsOptions(
    bool RecordsAll, ImmutableArray<IpAddress> Resolvers, bool DetectsResolvers, TimeSpan GracePeriod, int MaxNames, int MaxAddresses, Retention Retention)
{
    private const string Auto = "auto";

    /// <summary>Whether failed lookups go into the flow records. False without flow records.</summary>
    public bool RecordsFailures { get; init; }

    public static OptionSpec[] Specs =>
    [
        new("dns-records", "on|off", "Record the DNS answers of all pods, so that flow records have domain names without any policy.", "off"),
        new("dns-failures", "on|off", "Record the failed DNS lookups of all pods, with their names, in the flow records.", "on"),
        new("dns-resolvers", "auto|ADDR[,…]", "The resolvers whose answers are trusted. auto means the cluster's DNS Service and NodeLocal DNSCache.", Auto),
        new("dns-grace-period", "TIME", "How long after its TTL a DNS answer still allows new connections.", "1m"),
        new("dns-max-names", "N", "The number of domain names that are kept for each pod.", "2000"),
        new("dns-max-addresses", "N", "The number of resolved addresses that are kept for each pod.", "10000"),
        new("dns-history-retention", "TIME", "How long the history of DNS answers is kept.", "7d"),
        new("dns-history-size", "SIZE", "The size above which the oldest history of DNS answers is dropped early.", "64MiB"),
    ];

    internal static DnsOptions Read(OptionValues values)
    {
        var given = values.Raw.Text("dns-resolvers")!.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var resolvers = ImmutableArray.CreateBuilder<IpAddress>();
        foreach (var text in given.Where(text => text != Auto))
        {
            if (IpAddress.TryParse(text, null, out var address))
                resolvers.Add(address);
            else
                values.Fail("dns-resolvers", $"'{text}' is neither {Auto} nor an IP address without a port");
        }

        return new DnsOptions(values.IsOn("dns-records"), resolvers.ToImmutable(), given.Contains(Auto),
            values.Duration("dns-grace-period", TimeSpan.FromSeconds(1), TimeSpan.FromDays(7)), values.Number("dns-max-names", 1, 100_000),
            values.Number("dns-max-addresses", 1, 1_000_000), values.RetentionOf("dns-history"))
        {
            // Flow records depend on this feature, so they read and check their option later.
            RecordsFailures = values.IsOn("dns-failures") && values.Raw.Text("flow-records") == "on",
        };
    }
}

public static class DnsOptionsAccess
{
    extension(NodeOptions options)
    {
        public DnsOptions Dns => options.Get<DnsOptions>();
    }
}
