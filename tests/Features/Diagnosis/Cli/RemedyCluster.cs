using Fabric.Diagnosis;
using Fabric.Lab;
using Fabric.Services;

namespace Fabric.Cli.Tests;

/// <summary>A real API server with the objects of the recorded incidents. It starts at its first use.</summary>
public sealed class RemedyCluster : IDisposable
{
    private const string Objects = """
        {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
        ---
        {apiVersion: v1, kind: Node, metadata: {name: node-b}}
        ---
        {apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: shop}}
        ---
        {apiVersion: v1, kind: Pod, metadata: {name: db-0, namespace: shop, labels: {app: db}}, spec: {containers: [{name: main, image: none}]}}
        ---
        {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: lock, namespace: shop}, spec: {podSelector: {}}}
        ---
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata: {name: clusternetworkpolicies.policy.networking.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}}
        spec:
          group: policy.networking.k8s.io
          scope: Cluster
          names: {kind: ClusterNetworkPolicy, plural: clusternetworkpolicies}
          versions: [{name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
        """;

    private readonly Lazy<LabKubernetes> _server = new(() => LabKubernetes.Start());
    private bool _hasObjects;

    /// <summary>Gives the Service the type and the settings that the incident has recorded.</summary>
    public void Recreate(ServiceRecord service)
    {
        var server = _server.Value;
        if (!_hasObjects)
        {
            server.Apply($"---\n{Objects}");
            server.Apply("apiVersion: policy.networking.k8s.io/v1beta1\nkind: ClusterNetworkPolicy\nmetadata: {name: lockdown}");
            server.Kubectl("apply", "-f", Path.Combine(LabCheckout.Root, "k8s", "base", "crds", "trafficpolicies.yaml"));
            server.Kubectl("wait", "--for=condition=Established", "crd", "--all");
            server.Apply("apiVersion: fabric.cni.dev/v1alpha1\nkind: TrafficPolicy\nmetadata: {name: block, namespace: shop}\nspec: {podSelector: {}}");
            CreateDeployment(server);
            _hasObjects = true;
        }
        var type = service.Addresses.Any(address => address.Kind == ServiceAddressKind.LoadBalancer) ? "LoadBalancer"
            : service.Ports[0].NodePort > 0 ? "NodePort" : "ClusterIP";
        server.Kubectl("delete", "service", service.Name, $"--namespace={service.Namespace}", "--ignore-not-found");
        server.Apply($$"""
            apiVersion: v1
            kind: Service
            metadata: {name: {{service.Name}}, namespace: {{service.Namespace}} }
            spec:
              type: {{type}}
              {{(service.Selector is { } selector ? $"selector: {{{selector.Replace("=", ": ", StringComparison.Ordinal)}}}" : "")}}
              ports: [{port: {{service.Ports[0].Port}} }]
              internalTrafficPolicy: {{service.InternalPolicy}}
              {{(type == "ClusterIP" ? "" : $"externalTrafficPolicy: {service.ExternalPolicy}")}}
              {{(service.SourceRanges is { } ranges ? $"loadBalancerSourceRanges: [{string.Join(", ", ranges)}]" : "")}}
            """);
    }

    /// <summary>Runs a command in a shell. Its editor closes the object unchanged.</summary>
    /// <exception cref="LabException">The command failed.</exception>
    public void Paste(string command) => LabCommand.Run("sh", ["-ec", command], new Dictionary<string, string>
    {
        ["KUBECONFIG"] = _server.Value.AdminKubeconfig, ["KUBECACHEDIR"] = Path.Combine(_server.Value.Folder, "remedies"), ["KUBE_EDITOR"] = "true",
        ["PATH"] = $"{LabKubernetes.Assets}:/usr/bin:/bin",
    });

    public void Dispose()
    {
        if (_server.IsValueCreated)
            _server.Value.Dispose();
    }

    /// <summary>Creates the Deployment api with two revisions, as its controller would.</summary>
    private static void CreateDeployment(LabKubernetes server)
    {
        server.Apply($"apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: api, namespace: shop}}\n{Spec(2)}");
        var uid = server.Kubectl("get", "deployment", "api", "--namespace=shop", "-o", "jsonpath={.metadata.uid}");
        foreach (var revision in new[] { 1, 2 })
        {
            server.Apply($$"""
                apiVersion: apps/v1
                kind: ReplicaSet
                metadata:
                  name: api-{{revision}}
                  namespace: shop
                  labels: {app: api}
                  annotations: {deployment.kubernetes.io/revision: "{{revision}}"}
                  ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: api, uid: {{uid}}, controller: true}]
                {{Spec(revision)}}
                """);
        }

        static string Spec(int revision) => $$"""
            spec:
              selector: {matchLabels: {app: api} }
              template: {metadata: {labels: {app: api} }, spec: {containers: [{name: main, image: "api:{{revision}}"}]} }
            """;
    }
}
