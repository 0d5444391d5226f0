using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A kube-apiserver with the chart's rights and admission policies, and the token of the agent on node-a.</summary>
public sealed class AdmissionPolicyLab : IDisposable
{
    private readonly Lazy<(LabKubernetes Server, string Kubeconfig)> _started = new(Start);

    /// <returns>The API server's refusal; null if it would accept the patch.</returns>
    public string? Patch(string target, string subresource, string type, string patch)
    {
        var missing = LabKubernetes.Missing ?? HelmTool.Missing;
        Skip.If(missing is not null, missing);
        return Patch(_started.Value.Kubeconfig, target, subresource, type, patch);
    }

    public void Dispose()
    {
        if (_started.IsValueCreated)
            _started.Value.Server.Dispose();
    }

    private static string? Patch(string kubeconfig, string target, string subresource, string type, string patch)
    {
        try
        {
            LabCommand.Run(Path.Combine(LabKubernetes.Assets, "kubectl"), "--kubeconfig", kubeconfig, "--cache-dir", $"{kubeconfig}.cache",
                target.StartsWith("secret/", StringComparison.Ordinal) ? "--namespace=fabric-system" : "--namespace=default",
                "patch", target, "--dry-run=server", $"--subresource={subresource}", $"--type={type}", $"--patch={patch}");
            return null;
        }
        catch (LabException e)
        {
            return e.Detail;
        }
    }

    private static (LabKubernetes, string) Start()
    {
        var server = LabKubernetes.Start();
        server.Kubectl("create", "namespace", "fabric-system");
        server.Apply(HelmTool.Run("{options: {startup-taint: starting}, admissionPolicy: {loadBalancerCidrs: [192.0.2.0/24, '2001:db8::/64']}}",
            "template", HelmTool.Chart, "--namespace=fabric-system", "--show-only=templates/rbac.yaml", "--show-only=templates/admission-policy.yaml"));
        // kubectl reads a subresource before it patches it, which the agent does not.
        server.Kubectl("create", "clusterrole", "read-status", "--verb=get", "--resource=nodes/status,pods/status,services/status");
        server.Kubectl("create", "clusterrolebinding", "read-status", "--clusterrole=read-status", "--serviceaccount=fabric-system:fabric-node");
        foreach (var node in (string[])["node-a", "node-b"])
        {
            server.Apply($$$"""
                apiVersion: v1
                kind: Node
                metadata: {name: {{{node}}}, labels: {zone: a}}
                spec: {taints: [{key: starting, effect: NoSchedule}, {key: other, effect: NoSchedule}]}
                status: {capacity: {cpu: "2"}, allocatable: {cpu: "2"}, conditions: [{type: Ready, status: "True"}]}
                ---
                apiVersion: v1
                kind: Pod
                metadata: {name: on-{{{node}}}, namespace: default, labels: {app: web}}
                spec: {nodeName: {{{node}}}, containers: [{name: main, image: none}]}
                """);
        }
        server.Apply("""
            apiVersion: v1
            kind: Service
            metadata: {name: ours, namespace: default}
            spec: {type: LoadBalancer, ports: [{port: 80}]}
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: theirs, namespace: default}
            spec: {type: LoadBalancer, loadBalancerClass: example.com/other, ports: [{port: 80}]}
            ---
            apiVersion: v1
            kind: Secret
            metadata: {name: fabric-remoting, namespace: fabric-system}
            data: {authority: b2xk}
            ---
            apiVersion: v1
            kind: Pod
            metadata: {name: agent, namespace: fabric-system}
            spec: {nodeName: node-a, serviceAccountName: fabric-node, containers: [{name: main, image: none}]}
            """);
        var token = server.Kubectl("create", "token", "fabric-node", "--namespace=fabric-system", "--bound-object-kind=Pod", "--bound-object-name=agent").Trim();
        var kubeconfig = server.WriteKubeconfig("agent", $$"""{"token": "{{token}}"}""", isLocal: true);
        foreach (var target in (string[])["node/node-a", "pod/on-node-a", "service/ours", "secret/fabric-remoting"])
        {
            LabWait.Until(() => Patch(kubeconfig, target, target.StartsWith("secret/", StringComparison.Ordinal) ? "" : "status", "merge",
                """{"metadata": {"annotations": {"a": "b"}}}""")
                ?.Contains("a Fabric agent", StringComparison.Ordinal) == true, $"the policy for {target} is in effect", TimeSpan.FromMinutes(1));
        }
        return (server, kubeconfig);
    }
}

[Trait("Tier", "all")]
public sealed class AdmissionPolicyTests(AdmissionPolicyLab lab) : IClassFixture<AdmissionPolicyLab>
{
    private const string NetworkIsUp = """{"status": {"conditions": [{"type": "NetworkUnavailable", "status": "False"}]}}""";

    private const string Interfaces = """{"metadata": {"annotations": {"k8s.v1.cni.cncf.io/network-status": "[]", "ovnIfaceList": "[]"}}}""";

    private const string Address = """{"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.65"}, {"ip": "2001:db8::5"}]}}}""";

    [SkippableTheory]
    [InlineData("node/node-a", "status", "strategic", NetworkIsUp)]
    [InlineData("node/node-a", "status", "merge", """{"status": {"capacity": {"ovs-cni.network.kubevirt.io/br1": "1000"}}}""")]
    [InlineData("node/node-a", "", "json", """[{"op": "remove", "path": "/spec/taints/0"}]""")]
    [InlineData("pod/on-node-a", "status", "merge", Interfaces)]
    [InlineData("service/ours", "status", "merge", Address)]
    [InlineData("service/ours", "status", "merge", """{"status": {"loadBalancer": {"ingress": []}}}""")]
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
    public void An_agent_may_do_nothing_else(string target, string subresource, string type, string patch, string refusal) =>
        Assert.Contains(refusal, lab.Patch(target, subresource, type, patch), StringComparison.Ordinal);
}
