using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>CoreDNS as a cluster's DNS. It runs on the underlay, behind a Service with the usual name, label and ClusterIP.</summary>
internal static class LabCoreDns
{
    /// <param name="address">An address of the underlay's namespace.</param>
    public static AgentProcess Start(LabKubernetes cluster, LabUnderlay underlay, string address)
    {
        var file = Path.Combine(cluster.Folder, "Corefile");
        File.WriteAllText(file, $$"""
            . {
                bind {{address}}
                kubernetes cluster.local {
                    kubeconfig {{cluster.KubeconfigFor("coredns", "system:masters")}}
                    noendpoints
                }
            }
            """);
        AddService(cluster, address);
        return AgentProcess.Start(underlay.Namespace, Path.Combine(cluster.Folder, "coredns.log"), new Dictionary<string, string> { ["conf"] = file },
            LabCommand.Run(Path.Combine(LabCheckout.Root, "scripts", "install-coredns.sh")).Trim());
    }

    /// <summary>The cluster's DNS Service, for any server at this address.</summary>
    public static void AddService(LabKubernetes cluster, string address) => cluster.Apply($$$"""
        apiVersion: v1
        kind: Service
        metadata: {name: kube-dns, namespace: kube-system, labels: {k8s-app: kube-dns}}
        spec: {clusterIP: 10.96.0.10, ports: [{name: dns, port: 53, protocol: UDP}]}
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: kube-dns, namespace: kube-system, labels: {kubernetes.io/service-name: kube-dns}}
        addressType: IPv4
        ports: [{name: dns, port: 53, protocol: UDP}]
        endpoints: [{addresses: [{{{address}}}]}]
        """);
}
