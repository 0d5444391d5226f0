using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.Cluster.Tests;

/// <summary>How a real API server classifies the agents' requests with k8s/flow-control.yaml.</summary>
[Collection(SharedKubernetes.Users)]
public sealed class FlowControlTests
{
    private const string Leases = "/apis/coordination.k8s.io/v1/namespaces/fabric-system/leases";

    [SkippableFact]
    public async Task Lease_renewals_share_no_queue_with_lists()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        var server = SharedKubernetes.Server;
        server.Kubectl("apply", "--server-side", "-f", Path.Combine(AppContext.BaseDirectory, "manifests", "flow-control.yaml"));
        server.Kubectl("wait", "--for=condition=Dangling=False", "flowschema/fabric-leases", "flowschema/fabric-store");
        var names = server.Kubectl("get", "flowschemas,prioritylevelconfigurations", "-o", "jsonpath={range .items[*]}{.metadata.uid}={.metadata.name} {end}")
            .Trim().Split(' ').Select(pair => pair.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);
        var kubeconfig = server.WriteKubeconfig("flows", """{"as": "system:serviceaccount:fabric-system:fabric-node"}""");
        using var access = ApiAccess.Load(new KubernetesTarget(Kubeconfig: kubeconfig), null, TimeProvider.System);

        Assert.Equal(("fabric-leases", "fabric-leases"), await ClassifyAsync(HttpMethod.Patch, $"{Leases}/none"));
        Assert.Equal(("fabric-store", "workload-low"), await ClassifyAsync(HttpMethod.Get, Leases));
        Assert.Equal(("fabric-store", "workload-low"),
            await ClassifyAsync(HttpMethod.Put, "/apis/fabric.cni.dev/v1alpha1/namespaces/fabric-system/journals/none"));
        Assert.Equal(("service-accounts", "workload-low"), await ClassifyAsync(HttpMethod.Get, "/api/v1/pods"));

        async Task<(string Schema, string Level)> ClassifyAsync(HttpMethod method, string path)
        {
            using var request = new HttpRequestMessage(method, access.UrlOf(path)) { Headers = { Authorization = new("Bearer", LabKubernetes.AdminToken) } };
            using var answer = await access.Client.HttpClient.SendAsync(request);
            return (names[answer.Headers.GetValues("X-Kubernetes-PF-FlowSchema-UID").Single()],
                names[answer.Headers.GetValues("X-Kubernetes-PF-PriorityLevel-UID").Single()]);
        }
    }
}
