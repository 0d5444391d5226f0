using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Options;

/// <summary>Parses text values into <see cref="NodeOptions"/>, and reports all errors together.</summary>
public sealed class NodeOptionsParser(RawOptions raw, ICollection<string> errors)
{
    private readonly OptionValues _values = new(raw, errors);

    /// <param name="hostName">The node's name if the options do not give one.</param>
    /// <returns>Null if there was any error.</returns>
    public NodeOptions? Parse(string hostName)
    {
        var overlay = Overlay();
        var clusterCidrs = _values.Cidrs("cluster-cidr", required: true);
        var store = _values.ClusterStore();
        var options = new NodeOptions
        {
            NodeName = _values.NodeName(hostName),
            StateDir = _values.AbsolutePath("state-dir"),
            ClusterStore = store,
            ClusterName = ClusterName(),
            ClusterCidrs = clusterCidrs,
            PodCidrSource = _values.OneOf("pod-cidr-source", PodCidr.SourceFabric, PodCidr.SourceKubernetes),
            NodePrefixLength = PrefixLength("node-prefix-length", 8, 30, clusterCidrs.FirstOrDefault(c => !c.IsV6)),
            NodePrefixLengthV6 = PrefixLength("node-prefix-length-v6", 16, 120, clusterCidrs.FirstOrDefault(c => c.IsV6)),
            UnderlayAddresses = _values.Addresses("underlay-address"),
            Overlay = overlay,
            OverlayPort = OverlayPort(overlay),
            ConfirmedChanges = ConfirmedChanges(),
            ServiceCidrs = _values.Cidrs("service-cidr", required: false),
            NoMasqueradeCidrs = _values.Cidrs("no-masquerade-cidr", required: false),
            Kubernetes = Kubernetes(store),
            StartupTaint = raw.Text("startup-taint") is { Length: > 0 } taint ? taint : null,
            StaticAddressNamespaces = _values.Namespaces("static-address-namespaces"),
            Vni = new Vni((uint)_values.Number("vni", (int)Vni.Min, (int)Vni.Max)),
            MtuBytes = raw.Text("mtu") == "auto" ? null : _values.Number("mtu", 576, 65_535),
            Bridge = _values.Interface("bridge"),
            OvsDb = OvsDb(),
            OvsRunDir = _values.AbsolutePath("ovs-run-dir"),
            DatapathType = _values.OneOf("datapath-type", "system", "netdev"),
            SysctlDir = _values.AbsolutePath("sysctl-dir"),
            CniSocket = _values.SocketPath("cni-socket"),
            AdminSocket = _values.SocketPath("admin-socket"),
            Installation = Installation(),
            MetricsAddress = _values.ListenAddress("metrics-address"),
            HealthAddress = _values.ListenAddress("health-address"),
            UsesRemoting = raw.Text("remoting-address") != "off",
            RemotingAddress = raw.Text("remoting-address") is null ? null : _values.EndPoint("remoting-address"),
            MemberSlots = _values.Number("cluster-seats", 1, 1000),
            JournalRetention = _values.RetentionOf("journal"),
            LeaseDuration = _values.Duration("lease-duration", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(10)),
            RemovalAfter = raw.Text("removal-after") == "off" ? null : _values.Duration("removal-after", TimeSpan.FromSeconds(10), TimeSpan.FromDays(30)),
            FinalizeAfter = raw.Text("finalize-after") == "off" ? null : _values.Duration("finalize-after", TimeSpan.Zero, TimeSpan.FromDays(30)),
            Quarantine = _values.Duration("quarantine", TimeSpan.Zero, TimeSpan.FromDays(1)),
            UsesBfd = _values.IsOn("bfd"),
            SFlowTargets = SFlowTargets(),
            RouteConflictsBlock = _values.OneOf("route-conflicts", "unready", "warn") == "unready",
            RepairsDrift = _values.OneOf("drift", "repair", "report") == "repair",
            AuditInterval = _values.Duration("audit-interval", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
            LogLevel = Level(),
            LogsJson = _values.OneOf("log-format", "text", "json") == "json",
        };
        var features = InstalledFeatures.Of<IOptionSource>();
        options = features.Aggregate(options, (read, feature) => feature.ReadOptions(read, _values));
        CheckCombinations(options);
        foreach (var feature in features)
            feature.CheckOptions(options, _values);
        return errors.Count == 0 ? options : null;
    }

    /// <summary>The Kubernetes API that other options may come from; null if there is none, or its options are wrong.</summary>
    public static KubernetesTarget? KubernetesOf(RawOptions raw)
    {
        var errors = new List<string>();
        var parser = new NodeOptionsParser(raw, errors);
        var apiTarget = parser.Kubernetes(parser._values.ClusterStore());
        return errors.Count == 0 ? apiTarget : null;
    }

    private void CheckCombinations(NodeOptions options)
    {
        var all = options.ClusterCidrs.Select(c => (Cidr: c, Option: "cluster-cidr"))
            .Concat(options.ServiceCidrs.Select(c => (Cidr: c, Option: "service-cidr"))).ToArray();
        for (var i = 0; i < all.Length; i++)
        {
            for (var j = i + 1; j < all.Length; j++)
            {
                if (all[i].Cidr.Overlaps(all[j].Cidr))
                    errors.Add($"--{all[i].Option} {all[i].Cidr} and --{all[j].Option} {all[j].Cidr} overlap; pods and services need different addresses");
            }
        }
        foreach (var address in options.UnderlayAddresses.Where(a => options.ClusterCidrs.Any(c => c.Contains(a))))
            errors.Add($"{raw.Source("underlay-address")}: {address} lies in --cluster-cidr; the underlay needs addresses of its own");
        foreach (var family in options.ClusterCidrs.GroupBy(c => c.IsV6).Where(g => g.Count() > 1))
            errors.Add($"{raw.Source("cluster-cidr")}: {family.Count()} {(family.Key ? "IPv6" : "IPv4")} CIDRs; one of each family can be used");
        if (options.PodCidrSource == PodCidr.SourceKubernetes && options.Kubernetes is null)
            errors.Add($"{raw.Source("pod-cidr-source")}: kubernetes needs the Kubernetes API; set --kubernetes to in-cluster or to a kubeconfig's path");
        if (options.StartupTaint is not null)
            _values.FailWithoutKubernetes(options, "startup-taint", "taints are on Node objects");
        if (options.UsesBfd && options.Vni == Vni.Bfd)
            errors.Add($"{raw.Source("vni")}: {options.Vni} is the VNI of BFD's packets; choose another one, or --bfd off");
        // Otherwise an agent that restarts slowly would take its node out of the mesh.
        if (options.RemovalAfter is { } after && after < 3 * options.LeaseDuration)
            errors.Add($"{raw.Source("removal-after")}: {after.TotalSeconds:0}s is less than three times --lease-duration {options.LeaseDuration.TotalSeconds:0}s");
        if (options.UnderlayAddresses.Length > 2 || options.UnderlayAddresses.GroupBy(a => a.IsV6).Any(g => g.Count() > 1))
            errors.Add($"{raw.Source("underlay-address")}: at most one IPv4 and one IPv6 address");
    }

    private KubernetesTarget? Kubernetes(ClusterStoreUri store)
    {
        var text = raw.Text("kubernetes")!;
        switch (text)
        {
            case "auto":
                return (store as ClusterStoreUri.Kubernetes)?.Target;
            case "off":
                if (store is ClusterStoreUri.Kubernetes)
                    errors.Add($"{raw.Source("kubernetes")}: it can't be off with --cluster-store {store}; leave it at auto");
                return null;
            case "in-cluster":
                return new KubernetesTarget();
            case ['/', ..]:
                return new KubernetesTarget(Kubeconfig: text);
            default:
                errors.Add($"{raw.Source("kubernetes")}: '{text}' is not one of auto, off, in-cluster and the absolute path of a kubeconfig");
                return null;
        }
    }

    private ImmutableArray<string> SFlowTargets()
    {
        var targets = raw.Text("sflow")!.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        foreach (var target in targets.Where(t => !t.Contains(':') || !IPEndPoint.TryParse(t, out var collector) || collector.Port == 0))
            errors.Add($"{raw.Source("sflow")}: '{target}' is not ADDRESS:PORT of a collector, usually with port 6343");
        return [.. targets];
    }

    private CniInstallation? Installation()
    {
        var bin = Directory("install-cni-bin");
        var conf = Directory("install-cni-conf");
        var name = raw.Text("install-cni-conf-name")!;
        if (name.Contains('/') || !name.EndsWith(".conflist", StringComparison.Ordinal))
            errors.Add($"{raw.Source("install-cni-conf-name")}: '{name}' must be a file name that ends in .conflist");
        var from = raw.Text("install-cni-from") ?? Path.Combine(AppContext.BaseDirectory, "fabric-cni");
        if (!from.StartsWith('/'))
            errors.Add($"{raw.Source("install-cni-from")}: '{from}' must be an absolute path");
        var names = _values.IsOn("install-compatibility-names");
        return bin is null && conf is null ? null : new CniInstallation(from, bin, conf, name, names)
        {
            ThirdPartyPluginsDir = bin is null ? null : Path.Combine(raw.Text("state-dir")!, "runtime", "plugins"),
        };
    }

    private string? Directory(string name) => raw.Text(name) is { Length: > 0 } ? _values.AbsolutePath(name) : null;

    private string ClusterName()
    {
        var text = raw.Text("cluster-name")!;
        if (!NetworkName.TryParse(text, CultureInfo.InvariantCulture, out _))
            errors.Add($"{raw.Source("cluster-name")}: '{text}' may hold only letters, digits, '_', '.' and '-'");
        return text;
    }

    private int PrefixLength(string name, int min, int max, Cidr cluster)
    {
        var length = _values.Number(name, min, max);
        // A default Cidr stands for "no cluster CIDR of that family": then the length is never used.
        if (cluster != default && length <= cluster.PrefixLength)
            errors.Add($"{raw.Source(name)}: /{length} blocks do not fit into --cluster-cidr {cluster}");
        return length;
    }

    private OverlayKind Overlay() => _values.OneOf("overlay", "vxlan", "geneve", "gre") switch
    {
        "geneve" => OverlayKind.Geneve,
        "gre" => OverlayKind.Gre,
        _ => OverlayKind.Vxlan,
    };

    private int OverlayPort(OverlayKind overlay)
    {
        if (overlay == OverlayKind.Gre)
        {
            if (raw.Text("overlay-port") is not null)
                errors.Add($"{raw.Source("overlay-port")}: GRE has no port");
            return 0;
        }
        return raw.Text("overlay-port") is null ? OverlaySettings.DefaultPort(overlay) : _values.Number("overlay-port", 1, 65_535);
    }

    private ImmutableHashSet<string> ConfirmedChanges()
    {
        var changes = raw.Text("confirm-change")!.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        foreach (var change in changes.Where(c => c.Split('=') is not [var name, [_, ..]] || !OptionReview.Confirmable.Contains(name)))
            _values.Fail("confirm-change", $"'{change}' is not NAME=VALUE with one of the names {string.Join(", ", OptionReview.Confirmable)}");
        return changes.ToImmutableHashSet(StringComparer.OrdinalIgnoreCase);
    }

    private string OvsDb()
    {
        var text = raw.Text("ovs-db")!;
        // ovsdb-server resolves a relative path against its own run directory, the agent against its working directory.
        if (!text.StartsWith("unix:/", StringComparison.Ordinal))
            errors.Add($"{raw.Source("ovs-db")}: '{text}' must be unix: and an absolute path");
        return text;
    }

    private LogLevel Level()
    {
        var text = raw.Text("log-level")!;
        // Enum.TryParse also accepts numbers, even those that are not a valid level.
        if (text.All(char.IsAsciiLetter) && Enum.TryParse<LogLevel>(text, ignoreCase: true, out var level) && level != LogLevel.None)
            return level;
        errors.Add($"{raw.Source("log-level")}: '{text}' is not one of trace, debug, information, warning, error, critical");
        return LogLevel.Information;
    }
}
