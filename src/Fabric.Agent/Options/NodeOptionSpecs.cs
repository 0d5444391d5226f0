using Fabric.Messages;

namespace Fabric.Agent.Options;

/// <summary>Every option of the agent. Scripts depend on the names and defaults.</summary>
public static class NodeOptionSpecs
{
    /// <summary>The core's options, then each feature's.</summary>
    public static IReadOnlyList<OptionSpec> All { get; } = [.. CoreOptions(), .. InstalledFeatures.Of<IOptionSource>().SelectMany(feature => feature.Options)];

    public static OptionSpec Get(string name) => All.First(o => o.Name == name);

    private static OptionSpec[] CoreOptions() =>
    [
        new("node-name", "NAME", "This node's name, unique in the cluster.", null, "the host's name") { IsForUninstall = true },
        new("state-dir", "DIR", "The directory for this node's journal, uid and lock. Each agent needs its own.", "/var/lib/fabric")
            { IsForUninstall = true },
        new("journal-retention", "TIME", "How long the journal keeps events.", "7d"),
        new("journal-size", "SIZE", "The size above which the journal drops its oldest events early.", "512MiB"),
        new("cluster-store", "URI",
            "The store that all nodes of the cluster share: sqlite:PATH, etcd://HOST:PORT[,…] or kubernetes:.", "sqlite:/var/lib/fabric/cluster.db")
            { IsForUninstall = true },
        new("cluster-name", "NAME", "The name of the cluster and of its default network. It keeps clusters in one store apart.", "default"),
        new("cluster-cidr", "CIDR[,CIDR6]|auto", "The CIDR of all pod addresses, fixed at the cluster's first start. auto reads it from Kubernetes.",
            "10.244.0.0/16"),
        new("pod-cidr-source", "fabric|kubernetes|auto",
            "What assigns pod CIDRs to nodes: Fabric, or Kubernetes (Node.spec.podCIDRs). It can't be changed later.", "fabric"),
        new("node-prefix-length", "N", "The prefix length of each node's IPv4 pod CIDR.", "24"),
        new("node-prefix-length-v6", "N", "The prefix length of each node's IPv6 pod CIDR.", "64"),
        new("underlay-address", "ADDR[,ADDR6]", "This node's address for tunnels to other nodes.", null, "the source address of the default route"),
        new("overlay", "vxlan|geneve|gre", "The encapsulation between nodes.", "vxlan"),
        new("overlay-port", "PORT", "The overlay's UDP port.", null, "4789 for vxlan, 6081 for geneve"),
        new("service-cidr", "CIDR[,CIDR6]|auto", "The CIDR of all ClusterIPs. It must not overlap --cluster-cidr. auto reads it from Kubernetes.",
            "10.96.0.0/12"),
        new("no-masquerade-cidr", "CIDR[,…]", "Destinations outside the cluster to which pod traffic is not masqueraded.", ""),
        new("kubernetes", "auto|off|in-cluster|PATH",
            "The Kubernetes API to use; PATH is a kubeconfig.", "auto", "auto: the cluster store's API server if it has one, else off")
            { IsForUninstall = true },
        new("startup-taint", "KEY", "A taint that the agent removes from its Node object when pods can be attached.", ""),
        new("static-address-namespaces", "NAME[,…]",
            "The namespaces whose pods may choose their MAC, or an address of the pod CIDR, on the default network. * means all.", ""),
        new("vni", "N", "The VNI of the default network, 1–16777215.", "1"),
        new("confirm-change", "NAME=VALUE[,…]",
            "New values of overlay, overlay-port, vni, bridge or datapath-type to apply although they interrupt pod traffic.", ""),
        new("mtu", "auto|N", "The pods' MTU in bytes.", "auto", "auto: the path MTU, with --routing-mode tunnel minus the encapsulation"),
        new("bridge", "NAME", "The bridge that Fabric creates and manages alone.", "br-fabric"),
        new("ovs-db", "unix:PATH", "The socket of Open vSwitch's database.", "unix:/var/run/openvswitch/db.sock") { IsForUninstall = true },
        new("ovs-run-dir", "DIR", "The directory of Open vSwitch's BRIDGE.mgmt sockets.", "/var/run/openvswitch"),
        new("datapath-type", "system|netdev", "The bridge's datapath: system is the kernel's, netdev the userspace datapath.", "system"),
        new("sysctl-dir", "DIR", "A writable /proc/sys. In a container, mount the host's /proc/sys/net at DIR/net.", "/proc/sys")
            { IsForUninstall = true },
        new("cni-socket", "PATH", "The socket for the CNI binary.", "/run/fabric/cni.sock") { IsForUninstall = true },
        new("admin-socket", "PATH", "The socket for the fabric command (HTTP, JSON).", "/run/fabric/admin.sock") { IsForUninstall = true },
        new("install-cni-bin", "DIR", "The runtime's plugin directory, to install fabric-cni into.", ""),
        new("install-cni-conf", "DIR", "The runtime's configuration directory, to install the network configuration into when pods can be attached.", ""),
        new("install-cni-conf-name", "NAME", "The name of that configuration file. Runtimes use the first file by name.", "10-fabric.conflist"),
        new("install-cni-from", "PATH", "The fabric-cni binary to install.", null, "beside fabric-node"),
        new("install-compatibility-names", "on|off",
            "Install fabric-cni under the names ovs, ovs-mirror-producer, ovs-mirror-consumer, linen, ovn4nfvk8s-cni and k-vswitch-cni too.", "off"),
        new("metrics-address", "HOST:PORT|off", "The address that serves Prometheus metrics over HTTP. :PORT means all IPv4 and IPv6 addresses.", "off"),
        new("health-address", "HOST:PORT|off", "The address that serves /healthz, /readyz and /startupz over HTTP.", "127.0.0.1:9440"),
        new("remoting-address", "ADDR:PORT|off", "The TCP address at which other agents reach this one, with mutual TLS.", null,
            $"port {NodeOptions.RemotingPort} of the underlay address"),
        new("cluster-seats", "N", "The maximum number of Akka cluster members. Other agents are clients.", "100"),
        new("lease-duration", "TIME", "How long a node's lease lasts without renewal. After that the node is unreachable.", "10s"),
        new("removal-after", "TIME|off", "How long a node may be unreachable before its tunnels are removed. It keeps its pod CIDR.", "off"),
        new("finalize-after", "TIME|off",
            "How long all nodes must have run a new release before the upgrade is finalized. Rollback is possible until then.", "72h"),
        new("quarantine", "TIME", "How long a released pod CIDR, network block or virtual IP stays unused.", "10m"),
        new("bfd", "on|off", "Monitor the path to each node with BFD.", "off"),
        new("sflow", "ADDR:PORT[,…]", "Collectors that get sFlow samples of the bridge's packets.", ""),
        new("route-conflicts", "unready|warn", "Whether a node is not ready while other programs' routes cut its pods off, or only warns.", "unready"),
        new("drift", "repair|report", "Whether to repair foreign changes to the bridge's flows, or only to report them.", "repair"),
        new("audit-interval", "TIME", "How often the agent compares the bridge's flows with those it programmed.", "30s"),
        new("log-level", "LEVEL", "The lowest level to log: trace, debug, information, warning, error or critical.", "information"),
        new("log-format", "text|json", "The format of log lines. With json, each value in a message is also a named field.", "text"),
    ];
}

/// <summary>One option of the agent: flag <c>--name</c>, environment <c>FABRIC_NAME</c>, YAML key <c>name</c>, in that precedence.</summary>
/// <param name="Name">Without dashes in front: <c>node-name</c>.</param>
/// <param name="Default">
/// The value if the option is not set. Null if the value is determined at start; <see cref="DefaultText"/> then says how.
/// </param>
public sealed record OptionSpec(string Name, string Value, string Help, string? Default, string? DefaultText = null)
{
    /// <summary>Whether <c>fabric-node uninstall</c> uses the option, and lists it in its help. It accepts and ignores the others.</summary>
    public bool IsForUninstall { get; init; }

    public string Flag => $"--{Name}";

    public string Variable => $"FABRIC_{Name.Replace('-', '_').ToUpperInvariant()}";
}
