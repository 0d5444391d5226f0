using Fabric.Lab;

namespace Fabric.EndToEnd;

[Trait("Tier", "all")]
public sealed class AdmissionPolicyTests(AdmissionPolicyLab lab) : IClassFixture<AdmissionPolicyLab>
{
    private const string NetworkIsUp = """{"status": {"conditions": [{"type": "NetworkUnavailable", "status": "False"}]}}""";

    private const string Interfaces =
        """{"metadata": {"annotations": {"k8s.v1.cni.cncf.io/network-status": "[]", "ovnIfaceList": "[]", "fabric.cni.dev/assigned-ip-pool": "a/b"}}}""";

    private const string Address = """{"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.65"}, {"ip": "2001:db8::5"}]}}}""";

    private const string Protection = """{"metadata": {"finalizers": ["example.com/other", "fabric.cni.dev/ip-protection"]}}""";

    private const string NoFinalizers = """{"metadata": {"finalizers": null}}""";

    private const string CreatedFor = """{"metadata": {"annotations": {"fabric.cni.dev/created-for": "v1/Pod/b/2"}}}""";

    private const string Owner = """{"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": "b", "uid": "2"}]}}""";

    private const string Ovn4nfvNetwork = "networks.k8s.plugin.opnfv.org/lan";

    [SkippableTheory]
    [InlineData("node/node-a", "status", "strategic", NetworkIsUp)]
    [InlineData("node/node-a", "status", "merge", """{"status": {"capacity": {"ovs-cni.network.kubevirt.io/br1": "1000"}}}""")]
    [InlineData("node/node-a", "", "json", """[{"op": "remove", "path": "/spec/taints/0"}]""")]
    [InlineData("pod/on-node-a", "status", "merge", Interfaces)]
    [InlineData("service/ours", "status", "merge", Address)]
    [InlineData("service/ours", "status", "merge", """{"status": {"loadBalancer": {"ingress": []}}}""")]
    [InlineData("service/cilium-l2", "status", "merge", Address)]
    [InlineData("service/cilium-bgp", "status", "merge", Address)]
    [InlineData("event/ours", "", "merge", """{"count": 2, "message": "again"}""")]
    [InlineData("fnet/blue", "", "merge", """{"metadata": {"finalizers": ["fabric.cni.dev/network"]}}""")]
    [InlineData(Ovn4nfvNetwork, "", "merge", """{"metadata": {"finalizers": ["nfnCleanUpNetwork"], "annotations": {"fabric.cni.dev/vni": "4096"}}}""")]
    [InlineData("podippool/databases", "", "merge", Protection)]
    [InlineData("podipclaim/users", "", "merge", Protection)]
    [InlineData("podipclaim/fabrics", "", "merge", CreatedFor)]
    [InlineData("podipclaim/fabrics", "", "merge", Owner)]
    [InlineData("nodenetwork/node-a", "status", "merge", """{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}""")]
    [InlineData("nodenetwork/node-b", "status", "merge", """{"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}""")]
    [InlineData("clusternetworkpolicy/all", "status", "merge", """{"status": {"conditions": [{"type": "fabric.cni.dev/Accepted", "status": "True"}]}}""")]
    public void An_agent_may_do_its_work(string target, string subresource, string type, string patch) =>
        Assert.Null(lab.Patch(target, subresource, type, patch));

    [SkippableTheory]
    [InlineData("node/node-b", "status", "strategic", NetworkIsUp, "only its own Node")]
    [InlineData("node/node-a", "status", "merge", """{"metadata": {"labels": {"zone": "b"}}}""", "a Node's metadata")]
    [InlineData("node/node-a", "status", "merge", """{"metadata": {"labels": null}}""", "a Node's metadata")]
    [InlineData("node/node-a", "status", "strategic", """{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}""", "only the condition")]
    [InlineData("node/node-a", "status", "merge", """{"status": {"capacity": {"cpu": "64"}}}""", "only the condition")]
    [InlineData("node/node-a", "status", "merge", """{"status": {"addresses": [{"type": "InternalIP", "address": "192.0.2.9"}]}}""", "only the condition")]
    [InlineData("node/node-a", "", "json", """[{"op": "remove", "path": "/spec/taints/1"}]""", "removing the startup taint")]
    [InlineData("node/node-a", "", "merge", """{"spec": {"unschedulable": true}}""", "removing the startup taint")]
    [InlineData("pod/on-node-b", "status", "merge", Interfaces, "only the pods of its own node")]
    [InlineData("pod/on-node-a", "status", "merge", """{"metadata": {"labels": {"app": "db"}}}""", "only the annotations")]
    [InlineData("pod/on-node-a", "status", "merge", """{"metadata": {"annotations": {"other": "x"}}}""", "only the annotations")]
    [InlineData("pod/on-node-a", "status", "merge", """{"status": {"podIP": "192.0.2.9"}}""", "only the annotations")]
    [InlineData("service/theirs", "status", "merge", Address, "another load balancer class")]
    [InlineData("service/ours", "status", "merge", """{"metadata": {"labels": {"a": "b"}}}""", "only a Service's status.loadBalancer")]
    [InlineData("service/ours", "status", "merge", """{"status": {"loadBalancer": {"ingress": [{"hostname": "a.example"}]}}}""", "only IP addresses")]
    [InlineData("service/ours", "status", "merge", """{"status": {"loadBalancer": {"ingress": [{"ip": "198.51.100.1"}]}}}""", "loadBalancerCidrs")]
    [InlineData("secret/fabric-remoting", "", "merge", """{"data": {"authority": "bmV3"}}""", "not replace it")]
    [InlineData("secret/fabric-remoting", "", "merge", """{"data": null}""", "not replace it")]
    [InlineData("event/kubelets", "", "merge", """{"message": "all is well"}""", "of Fabric's Events")]
    [InlineData("event/ours", "", "merge", """{"source": {"component": "kubelet"}}""", "of Fabric's Events")]
    [InlineData("fnet/blue", "", "merge", """{"spec": {"routed": true}}""", "only its finalizer")]
    [InlineData("fnet/blue", "", "merge", Owner, "only its finalizer")]
    [InlineData(Ovn4nfvNetwork, "", "merge", """{"metadata": {"annotations": {"other": "x"}}}""", "object of ovn4nfv")]
    [InlineData(Ovn4nfvNetwork, "", "merge", """{"spec": {"cniType": "other"}}""", "object of ovn4nfv")]
    [InlineData("podippool/databases", "", "merge", """{"spec": {"masquerade": false}}""", "only its finalizer")]
    [InlineData("podippool/databases", "", "merge", NoFinalizers, "only its finalizer")]
    [InlineData("podipclaim/users", "", "merge", CreatedFor, "only its finalizer")]
    [InlineData("podipclaim/users", "", "merge", Owner, "only its finalizer")]
    [InlineData("podipclaim/users", "", "merge", NoFinalizers, "only its finalizer")]
    [InlineData("podipclaim/fabrics", "", "merge", """{"spec": {"addresses": ["10.60.0.9"]}}""", "only its finalizer")]
    [InlineData("nodenetwork/node-b", "status", "merge", """{"status": {"conditions": [{"type": "Ready", "status": "True"}]}}""", "as not Ready")]
    [InlineData("nodenetwork/node-b", "status", "merge", """{"status": {"mtu": 999, "conditions": [{"type": "Ready", "status": "False"}]}}""", "as not Ready")]
    public void An_agent_may_do_nothing_else(string target, string subresource, string type, string patch, string refusal) =>
        Assert.Contains(refusal, lab.Patch(target, subresource, type, patch), StringComparison.Ordinal);

    [SkippableTheory]
    [InlineData("127.0.0.1")]
    [InlineData("169.254.7.7")]
    [InlineData("224.0.0.1")]
    [InlineData("0.0.0.7")]
    [InlineData("::1")]
    [InlineData("fe80::1")]
    [InlineData("ff02::1")]
    public void No_service_gets_an_address_that_no_pool_can_have(string address) => Assert.Contains("loopback, link-local",
        lab.Patch("service/ours", "status", "merge", $$"""{"status": {"loadBalancer": {"ingress": [{"ip": "{{address}}"}]} } }"""), StringComparison.Ordinal);

    [SkippableFact]
    public void An_agent_deletes_only_fabrics_claims_and_the_status_of_nodes_that_are_gone()
    {
        Assert.Null(lab.Delete("podipclaim/fabrics"));
        Assert.Null(lab.Delete("nodenetwork/gone"));
        Assert.Contains("only PodIPClaims with the annotation", lab.Delete("podipclaim/users"), StringComparison.Ordinal);
        Assert.Contains("whose Node is gone", lab.Delete("nodenetwork/node-b"), StringComparison.Ordinal);
    }

    [SkippableFact]
    public void An_agent_creates_nothing_in_the_name_of_others()
    {
        const string Claim = "apiVersion: fabric.cni.dev/v1alpha1\nkind: PodIPClaim\nspec: {pool: databases}\nmetadata:\n  name: new\n";
        Assert.Null(lab.Create(Claim + "  annotations: {fabric.cni.dev/created-for: v1/Pod/new/3}"));
        Assert.Contains("only PodIPClaims with the annotation", lab.Create(Claim), StringComparison.Ordinal);
        Assert.Contains("only its own NodeNetwork",
            lab.Create("apiVersion: fabric.cni.dev/v1alpha1\nkind: NodeNetwork\nmetadata: {name: node-c}"), StringComparison.Ordinal);
        Assert.Null(lab.Create(EventOf("fabric-node", "node-a")));
        Assert.Contains("only as fabric-node on its own node", lab.Create(EventOf("fabric-node", "node-b")), StringComparison.Ordinal);
        Assert.Contains("only as fabric-node on its own node", lab.Create(EventOf("kubelet", "node-a")), StringComparison.Ordinal);

        static string EventOf(string component, string node) => $$"""
            apiVersion: v1
            kind: Event
            metadata: {name: new}
            involvedObject: {kind: Pod, name: on-node-a, namespace: default}
            source: {component: {{component}}, host: {{node}} }
            reportingComponent: fabric.cni.dev/{{component}}
            reportingInstance: {{node}}
            """;
    }

    [SkippableFact]
    public void The_labs_agents_are_bound_to_their_node_and_their_refused_writes_are_noticed()
    {
        var server = lab.Started.Server;
        var kubeconfig = server.AgentKubeconfig("node-b");

        Assert.Null(AdmissionPolicyLab.Patch(kubeconfig, "node/node-b", "status", "strategic", NetworkIsUp));
        Assert.NotNull(AdmissionPolicyLab.Patch(kubeconfig, "node/node-a", "status", "strategic", NetworkIsUp));

        LabWait.Until(() => server.RefusedAgentWrites().Any(), "the audit log has the refusal", TimeSpan.FromMinutes(1));
        Assert.Matches("^patch /api/v1/nodes/node-a/status.*only its own Node$", Assert.Single(server.RefusedAgentWrites()));
    }
}
