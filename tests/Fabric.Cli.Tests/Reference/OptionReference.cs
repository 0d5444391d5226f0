using Fabric.Agent.Options;

namespace Fabric.Cli.Tests;

internal static class OptionReference
{
    /// <summary>The options that people set first, in that order.</summary>
    private static readonly string[] s_common =
    [
        "cluster-cidr", "service-cidr", "underlay-address", "mtu", "overlay", "routing-mode", "services", "encryption", "bgp", "no-masquerade-cidr",
        "static-address-namespaces", "log-level",
    ];

    private static readonly string[] s_tuning =
    [
        "journal-retention", "journal-size", "cluster-seats", "lease-duration", "quarantine", "audit-interval", "policy-budget", "dns-grace-period",
        "dns-max-names", "dns-max-addresses", "dns-history-retention", "dns-history-size", "conntrack-min", "encryption-strict-delay", "wireguard-key-lifetime",
        "wireguard-key-overlap", "flow-records-retention", "flow-records-size", "flow-records-rate", "history-interval", "bridge-marker-capacity",
    ];

    public static string Generate() => string.Join('\n',
        "### Common options\n", Table(s_common), "### Further features, paths and addresses\n",
        Table(NodeOptionSpecs.All.Select(option => option.Name).Except([.. s_common, .. s_tuning])),
        "### Tuning\n", "The defaults suit most clusters.\n", Table(s_tuning));

    private static string Table(IEnumerable<string> names) =>
        Markdown.Table(["option", "default", "description"], names.Select(name => RowOf(NodeOptionSpecs.All.Single(option => option.Name == name))));

    private static string[] RowOf(OptionSpec option) =>
    [
        Markdown.Code($"{option.Flag} {option.Value}"),
        option.DefaultText is { } text ? Markdown.Text(text) : option.Default is { Length: > 0 } value ? Markdown.Code(value) : "none",
        Markdown.Text(option.Help),
    ];
}
