using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A kube-apiserver with the chart's rights and admission policies, and the token of the agent on node-a.</summary>
public sealed class AdmissionPolicyLab : IDisposable
{
    private readonly Lazy<(LabKubernetes Server, string Kubeconfig)> _started = new(Start);

    public (LabKubernetes Server, string Kubeconfig) Started
    {
        get
        {
            var missing = LabKubernetes.Missing ?? HelmTool.Missing;
            Skip.If(missing is not null, missing);
            return _started.Value;
        }
    }

    /// <param name="target">KIND/NAME</param>
    /// <returns>The API server's refusal; null if it would accept the patch.</returns>
    public string? Patch(string target, string subresource, string type, string patch) => Patch(Started.Kubeconfig, target, subresource, type, patch);

    public string? Create(string manifest) => DryRun(Started.Kubeconfig, manifest, "create", "--namespace=default", "--validate=false", "--filename=-");

    public string? Delete(string target) => DryRun(Started.Kubeconfig, null, "delete", "--namespace=default", target);

    public void Dispose()
    {
        if (_started.IsValueCreated)
            _started.Value.Server.Dispose();
    }

    public static string? Patch(string kubeconfig, string target, string subresource, string type, string patch) => DryRun(kubeconfig, null,
        target.StartsWith("secret/", StringComparison.Ordinal) ? "--namespace=fabric-system" : "--namespace=default",
        "patch", target, $"--subresource={subresource}", $"--type={type}", $"--patch={patch}");

    private static string? DryRun(string kubeconfig, string? input, params string[] arguments)
    {
        try
        {
            LabCommand.Run(Path.Combine(LabKubernetes.Assets, "kubectl"),
                ["--kubeconfig", kubeconfig, "--cache-dir", $"{kubeconfig}.cache", .. arguments, "--dry-run=server"], environment: null, standardInput: input);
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
        server.Apply(HelmTool.Run("crds: {ovn4nfv: true}", "template", HelmTool.Chart, "--namespace=fabric-system",
            "--show-only=templates/crds/*", "--show-only=templates/ovn4nfv.yaml") + $"\n---\n{CheckDiagnosisTests.ClusterPolicy}");
        server.Apply(HelmTool.Run("{options: {startup-taint: starting}, admissionPolicy: {loadBalancerCidrs: [192.0.2.0/24, '2001:db8::/64']}}",
            "template", HelmTool.Chart, "--namespace=fabric-system", "--show-only=templates/rbac.yaml", "--show-only=templates/admission-policy.yaml"));
        // kubectl reads an object before it patches it, which the agent does not.
        server.Kubectl("create", "clusterrole", "read", "--verb=get", "--resource=*.*");
        server.Kubectl("create", "clusterrolebinding", "read", "--clusterrole=read", "--serviceaccount=fabric-system:fabric-node");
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
                ---
                {apiVersion: fabric.cni.dev/v1alpha1, kind: NodeNetwork, metadata: {name: {{{node}}} }}
                """);
        }
        server.Apply(File.ReadAllText(Path.Combine(LabCheckout.Root, "tests", "Fabric.EndToEnd", "Helm", "admission-objects.yaml")));
        var token = server.Kubectl("create", "token", "fabric-node", "--namespace=fabric-system", "--bound-object-kind=Pod", "--bound-object-name=agent").Trim();
        var kubeconfig = server.WriteKubeconfig("agent", $$"""{"token": "{{token}}"}""", isLocal: true);
        // The server loads the policies in the order of their creation, and this one is the last.
        LabWait.Until(
            () => Patch(kubeconfig, "clusternetworkpolicy/all", "status", "merge", """{"status": {"conditions": [{"type": "Other"}]}}""")
                ?.Contains("a Fabric agent", StringComparison.Ordinal) == true && DryRun(kubeconfig, null, "delete", "nodenetwork/gone") is null,
            "the policies are in effect", TimeSpan.FromMinutes(1));
        return (server, kubeconfig);
    }
}
