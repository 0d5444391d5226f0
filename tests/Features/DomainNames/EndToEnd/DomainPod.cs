using System.Net;
using System.Net.Sockets;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Policy;

namespace Fabric.EndToEnd;

/// <summary>A pod of <see cref="DomainLab"/>, with what its applications do.</summary>
internal sealed class DomainPod(DomainLab lab, string ns, Pod pod) : IAsyncDisposable
{
    /// <summary>The search domain that CoreDNS resolves by itself.</summary>
    public const string AutopathDomain = "auto.svc.cluster.local";

    /// <summary>For packets that must not pass.</summary>
    public static readonly TimeSpan Briefly = TimeSpan.FromSeconds(1);

    private bool _hasPolicy;

    public string Ns => ns;

    public string Name => $"{ns}/web";

    public LabNamespace Namespace => pod.Namespace;

    public EndToEndNode Node => pod.Node;

    public string Ip(bool v6) => v6 ? pod.AddressV6 : pod.Address;

    /// <summary>Sets the names of the pod's NetworkPolicy.</summary>
    public Task AllowAsync(string domains)
    {
        _hasPolicy = true;
        lab.Server.Apply($$"""
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: web, namespace: {{ns}}, annotations: {fabric.cni.dev/egress-domains: '{{domains}}'} }
            spec: {podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]}]}
            """);
        return UntilRulesAsync([.. domains.Split(',').Select(entry => DomainPattern.Normalize(entry.Trim().Split(':')[0], out _))]);
    }

    /// <summary>Waits until the bridge has rules with exactly these names for the pod, and the agent holds answers.</summary>
    public async Task UntilRulesAsync(params string[] domains)
    {
        await DomainLab.UntilAsync(() => HasRulesAsync(domains), $"the rules of {Name} are in force");
        // The datapath's cache follows a change of rules only a moment later.
        Node.Ovs.Appctl("revalidator/purge");
    }

    private async Task<bool> HasRulesAsync(string[] domains)
    {
        var policies = await NodeAdmin.PoliciesAsync(Node);
        var ids = policies.Pods.Where(p => p.Key == Name).SelectMany(p => p.Rules).Select(r => r.Id).ToHashSet();
        var rules = policies.Rules.Where(r => r.Domain is not null && ids.Contains(r.Id)).ToArray();
        var flows = Node.Ovs.Ofctl("-O", "OpenFlow15", "dump-flows", EndToEndNode.BridgeName);
        return rules.Select(r => r.Domain!).ToHashSet().SetEquals(domains) && flows.Contains("table=151", StringComparison.Ordinal)
            && rules.All(r => flows.Contains($"conj_id={r.Id} ", StringComparison.Ordinal));
    }

    public Task<IPAddress> ResolveAsync(string server, string name, bool v6) => LabDns.ResolveAsync(Namespace, server, name, v6);

    public async Task<bool> IsAnsweredAsync(string server) =>
        await LabDns.AskAsync(Namespace, server, DnsWire.Query("none.test", v6: false), within: Briefly) is not null;

    /// <summary>Whether the first and only datagram of a new connection arrives.</summary>
    public async Task<bool> ReachesAsync(IPAddress target, TimeSpan? within = null, int bytes = 16)
    {
        using var socket = LabDns.Open(Namespace, target, SocketType.Dgram);
        return await lab.Internet.ArrivesAsync(socket, target, within, bytes);
    }

    /// <summary>Runs a program with its own resolv.conf.</summary>
    public string Run(string resolvConf, params string[] command)
    {
        var file = Path.Combine(Node.Ovs.Folder, $"resolv-{ns}");
        File.WriteAllText(file, resolvConf);
        return Namespace.Run(["unshare", "--mount", "sh", "-ec", "mount --bind \"$0\" /etc/resolv.conf; exec \"$@\"", file, .. command], null,
            deadline: TimeSpan.FromSeconds(90));
    }

    public async Task<string> FabricAsync(params string[] arguments) => await FabricTool.RunAsync(Node, arguments) is var run ? run.Stdout + run.Stderr : "";

    public async ValueTask DisposeAsync()
    {
        await pod.DelAsync();
        pod.Dispose();
        await lab.Api.DeleteAsync(PodObject.Resource, ns, "web", null, default);
        if (_hasPolicy)
            await lab.Api.DeleteAsync(NetworkPolicyObject.Resource, ns, "web", null, default);
    }
}
