using System.Net;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>
/// Two dual-stack nodes. The first serves all Services and has a NodeLocal cache; the second runs beside kube-proxy, and records all pods' answers. CoreDNS
/// runs in a pod on the first. The underlay is the Internet: it has all of 198.18.0.0/15 and fd00:77::/64, and further resolvers.
/// </summary>
public class DomainLab : KubernetesLab
{
    internal const string NodeLocal = "169.254.20.10", Untrusted = ServiceLab.Outside;

    internal const int MaxAddresses = 3000;

    private const string ClusterCidrs = "10.244.0.0/16,fd00:10:244::/48";

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(90);

    private readonly Stack<IDisposable> _made = [];
    private int _pods;

    public DomainLab()
        : base(2, isStore: false, ("pod-cidr-source", "kubernetes"), ("cluster-cidr", ClusterCidrs), ("service-cidr", "10.96.0.0/16,fd00:10:96::/112"),
            ("dns-resolvers", $"auto,{Scripted(v6: false)},{Scripted(v6: true)}"), ("dns-grace-period", "8s"), ("dns-max-addresses", $"{MaxAddresses}"),
            ("remoting-address", ""), ("log-level", "information")) => HasIpv6Underlay = true;

    internal InternetServers Internet { get; private set; } = null!;

    internal AgentProcess KubeProxy { get; private set; } = null!;

    /// <summary>Makes the answers of <see cref="Scripted"/>.</summary>
    internal Func<byte[], byte[]> Script { get; set; } = query => DnsWire.Answer(query);

    protected override string? Missing => base.Missing ?? LabKubernetes.MissingWith("kube-proxy");

    internal static string ClusterDns(bool v6) => v6 ? "fd00:10:96::a" : "10.96.0.10";

    /// <summary>A trusted resolver outside the cluster.</summary>
    internal static string Scripted(bool v6) => v6 ? "fd00:90::c9" : "10.90.0.201";

    /// <summary>An address on the Internet.</summary>
    internal static IPAddress Address(int number, bool v6) => IPAddress.Parse(v6 ? $"fd00:77::{number:x}" : $"198.18.{number >> 8}.{number & 0xff}");

    internal static Task UntilAsync(Func<Task<bool>> holds, string what) => LabWait.UntilAsync(holds, what, s_deadline);

    internal static string Metrics(EndToEndNode node) => node.Namespace.Run("curl", "-sS", "--noproxy", "*", $"http://{node.Options["metrics-address"]}/metrics");

    /// <summary>A pod in a namespace of its own. Its NetworkPolicy allows DNS and these names, and nothing else.</summary>
    /// <param name="domains">Null: it has no policy.</param>
    internal async Task<DomainPod> AddPodAsync(EndToEndNode node, string? domains)
    {
        var ns = $"shop{Interlocked.Increment(ref _pods)}";
        Server.Apply($"{{apiVersion: v1, kind: Namespace, metadata: {{name: {ns}}}}}");
        var pod = new DomainPod(this, ns, await AttachAsync(node, ns, "web"));
        if (domains is not null)
            await pod.AllowAsync(domains);
        return pod;
    }

    /// <summary>Answers each query with the same number in the family that it asks for.</summary>
    internal void Answer(int number, uint ttl) =>
        Script = query => DnsWire.Answer(query, DnsWire.Address(null, Address(number, DnsWire.QuestionOf(query).IsV6), ttl));

    protected override IEnumerable<string> PodCidrsOf(EndToEndNode node) => [PodCidrOf(node), $"fd00:10:244:{node.Lab.Index}::/64"];

    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        Server.Apply(PolicyMatrixLab.ClusterKind);
    }

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        (node.Options["services"], node.Options["dns-records"]) = node.Lab.Index == 1 ? ("all", "off") : ("pods", "on");
        (node.Options["metrics-address"], node.Options["lease-duration"]) = ("127.0.0.1:9476", "60s");
    }

    protected override async Task PrepareAsync()
    {
        var outside = Underlay.Namespace;
        ServiceLab.MakeOutside(Underlay, ipv6: true);
        outside.Run("sh", "-ec", $"""
            echo 0 > /proc/sys/net/ipv6/conf/lo/disable_ipv6
            ip link set lo up
            ip address add {Scripted(v6: false)}/24 dev {LabUnderlay.Device}
            ip address add {Scripted(v6: true)}/64 dev {LabUnderlay.Device} nodad
            ip route add local 198.18.0.0/15 dev lo
            ip route add local fd00:77::/64 dev lo
            """);
        foreach (var node in Nodes)
            node.Namespace.Run("sh", "-ec", $"ip route replace default via {ServiceLab.Outside}; ip route replace default via {ServiceLab.OutsideV6}");

        _made.Push(Internet = new InternetServers(outside));
        foreach (var v6 in (bool[])[false, true])
            _made.Push(new ScriptedDns(outside, IPAddress.Parse(Scripted(v6)), query => Script(query)));

        First.Namespace.Run("sh", "-ec", $"ip link add nodelocaldns type bridge; ip address add {NodeLocal}/32 dev nodelocaldns; ip link set nodelocaldns up");
        StartDnsmasq(First.Namespace, NodeLocal);
        StartDnsmasq(outside, Untrusted);
        await StartClusterDnsAsync();
        _made.Push(KubeProxy = AgentProcess.Start(Second.Namespace, Path.Combine(Second.Ovs.Folder, "kube-proxy.log"), new Dictionary<string, string>
        {
            ["kubeconfig"] = Server.KubeconfigFor("proxy"),
            ["hostname-override"] = Second.Lab.Name,
            ["proxy-mode"] = "nftables",
            ["cluster-cidr"] = ClusterCidrs,
            // The limit is the whole machine's.
            ["conntrack-max-per-core"] = "0",
        }, KubeProxyLab.Program));

        foreach (var node in Nodes)
        {
            await using var pod = await AddPodAsync(node, null);
            foreach (var server in (string[])[ClusterDns(v6: false), ClusterDns(v6: true), Untrusted, .. node == First ? [NodeLocal] : Array.Empty<string>()])
                await UntilAsync(() => pod.IsAnsweredAsync(server), $"{server} answers on {node.Lab.Name}");
        }
    }

    protected override void Unprepare()
    {
        while (_made.TryPop(out var thing))
            thing.Dispose();
    }

    private static IEnumerable<string> Records(string name, int first, int count) =>
        Enumerable.Range(first, count).SelectMany(number => (string[])[$"{name} A {Address(number, v6: false)}", $"{name} AAAA {Address(number, v6: true)}"]);

    private async Task<Pod> AttachAsync(EndToEndNode node, string ns, string name)
    {
        Server.Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{name}}, namespace: {{ns}}, labels: {app: {{name}} } }
            spec: {nodeName: {{node.Lab.Name}}, containers: [{name: main, image: none}]}
            """);
        var pod = node.NewPod(ipv6: true);
        pod.CniArgs = $"K8S_POD_NAMESPACE={ns};K8S_POD_NAME={name};K8S_POD_UID={(await Api.GetAsync(PodObject.Resource, ns, name, default)).Metadata.Uid}";
        return await pod.AddAsync();
    }

    /// <summary>It has all of cache.test, with the address 50, and 200 addresses for big.cache.test.</summary>
    private void StartDnsmasq(LabNamespace at, string address)
    {
        var file = Path.Combine(First.Ovs.Folder, $"dnsmasq-{address}");
        File.WriteAllLines($"{file}.conf",
        [
            "no-resolv", "no-hosts", "bind-interfaces", $"listen-address={address}", "pid-file=", "user=root", "local-ttl=300", "edns-packet-max=4096",
            $"address=/cache.test/{Address(50, v6: false)}", $"address=/cache.test/{Address(50, v6: true)}",
            .. Enumerable.Range(600, 200).Select(number => $"host-record=big.cache.test,{Address(number, v6: false)}"),
        ]);
        File.WriteAllText($"{file}.sh", $"#!/bin/sh\nPATH=$PATH:/usr/sbin exec dnsmasq --no-daemon --conf-file={file}.conf\n");
        LabCommand.Run("chmod", "+x", $"{file}.sh");
        _made.Push(AgentProcess.Start(at, $"{file}.log", new Dictionary<string, string>(), $"{file}.sh"));
    }

    private async Task StartClusterDnsAsync()
    {
        var pod = await AttachAsync(First, "kube-system", "coredns");
        _made.Push(pod);
        var (zone, search, corefile) = (Path.Combine(First.Ovs.Folder, "zone"), Path.Combine(First.Ovs.Folder, "search"), Path.Combine(First.Ovs.Folder, "Corefile"));
        await File.WriteAllLinesAsync(zone,
        [
            "$TTL 300", ". SOA ns. admin. 1 60 60 60 60", "www.example.test. CNAME edge.cdn.test.", "edge.cdn.test. CNAME host.cdn.test.",
            .. Records("api.example.test.", 1, 1), .. Records("other.example.test.", 2, 1), .. Records("host.cdn.test.", 3, 1),
            .. Records("go.example.test.", 4, 1), .. Records("udp.example.test.", 100, 120), .. Records("tcp.example.test.", 300, 250),
        ]);
        await File.WriteAllTextAsync(search, $"nameserver 127.0.0.1\nsearch {DomainPod.AutopathDomain}\n");
        await File.WriteAllTextAsync(corefile, $". {{\n  autopath . {search}\n  file {zone} .\n}}\n");
        _made.Push(AgentProcess.Start(pod.Namespace, Path.Combine(First.Ovs.Folder, "coredns.log"), new Dictionary<string, string> { ["conf"] = corefile },
            LabCommand.Run(Path.Combine(LabCheckout.Root, "scripts", "install-coredns.sh")).Trim()));

        const string Ports = "[{name: dns, port: 53, protocol: UDP}, {name: dns-tcp, port: 53, protocol: TCP}]";
        Server.Apply($$"""
            apiVersion: v1
            kind: Service
            metadata: {name: kube-dns, namespace: kube-system, labels: {k8s-app: kube-dns} }
            spec: {clusterIP: {{ClusterDns(v6: false)}}, clusterIPs: [{{ClusterDns(v6: false)}}, '{{ClusterDns(v6: true)}}'], ipFamilies: [IPv4, IPv6],
              ipFamilyPolicy: RequireDualStack, ports: {{Ports}} }
            """);
        foreach (var (family, address) in new[] { (4, pod.Address), (6, pod.AddressV6) })
        {
            Server.Apply($$"""
                apiVersion: discovery.k8s.io/v1
                kind: EndpointSlice
                metadata: {name: kube-dns-{{family}}, namespace: kube-system, labels: {kubernetes.io/service-name: kube-dns} }
                addressType: IPv{{family}}
                endpoints: [{addresses: ['{{address}}']}]
                ports: {{Ports}}
                """);
        }
    }
}
