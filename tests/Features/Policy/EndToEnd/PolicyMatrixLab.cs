using System.Globalization;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Policy;

namespace Fabric.EndToEnd;

/// <summary>
/// Three namespaces with three pods each on three nodes. The pods x/a, y/b and so on are labelled <c>pod=a</c>, their namespaces <c>ns=x</c>. Each
/// pod's port named <c>web</c> is 80, but 81 for the pods c.
/// </summary>
public sealed class PolicyMatrixLab() : KubernetesLab(3, isStore: false, ("cluster-cidr", "10.244.0.0/16,fd00:10:244::/48"))
{
    internal const string ClusterKind = """
        apiVersion: apiextensions.k8s.io/v1
        kind: CustomResourceDefinition
        metadata:
          name: clusternetworkpolicies.policy.networking.k8s.io
          annotations: { api-approved.kubernetes.io: "unapproved, for tests" }
        spec:
          group: policy.networking.k8s.io
          scope: Cluster
          names: { kind: ClusterNetworkPolicy, plural: clusternetworkpolicies, singular: clusternetworkpolicy }
          versions:
          - name: v1beta1
            served: true
            storage: true
            subresources: { status: {} }
            schema:
              openAPIV3Schema:
                type: object
                properties:
                  spec: { type: object, x-kubernetes-preserve-unknown-fields: true }
                  status: { type: object, x-kubernetes-preserve-unknown-fields: true }
        """;

    private readonly Dictionary<string, string> _changed = [];

    public IReadOnlyList<PolicyPodProbe> Pods { get; private set; } = [];

    /// <summary>What the pods reached when somebody last looked.</summary>
    public Reach Known { get; set; } = Reach.Everything;

    public PolicyPodProbe this[string name] => Pods.Single(p => p.Name == name);

    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        // Agents look only now and then for a kind that is not there when they start.
        Server.Apply(ClusterKind);
    }

    protected override async Task PrepareAsync()
    {
        var pods = new List<PolicyPodProbe>();
        foreach (var (index, ns) in Reach.Namespaces.Index())
        {
            Server.Apply(Namespace(ns, $"ns: {ns}"));
            foreach (var (place, name) in Reach.Names.Index())
                pods.Add(await AddAsync(Nodes[(index + place) % Nodes.Count], ns, name));
        }
        Pods = pods;
    }

    protected override void Unprepare()
    {
        foreach (var pod in Pods)
            pod.Dispose();
    }

    /// <summary>Adds a pod as kubelet and scheduler would: the object, the ADD, the addresses in its status.</summary>
    public async Task<PolicyPodProbe> AddAsync(EndToEndNode node, string ns, string name)
    {
        var web = name == "c" ? 81 : 80;
        Server.Apply(string.Create(CultureInfo.InvariantCulture, $$"""
            apiVersion: v1
            kind: Pod
            metadata: { name: {{name}}, namespace: {{ns}}, labels: { pod: {{name}} } }
            spec:
              nodeName: {{node.Lab.Name}}
              containers:
              - name: main
                image: none
                ports:
                - { name: web, containerPort: {{web}} }
              # The API server applies no container that has a port twice.
              - name: other
                image: none
                ports:
                - { name: serve-81-tcp, containerPort: 81, protocol: TCP }
                - { name: serve-80-udp, containerPort: 80, protocol: UDP }
            """));
        var made = await Api.GetAsync(PodObject.Resource, ns, name, default);
        var pod = node.NewPod(ipv6: true);
        pod.CniArgs = $"IgnoreUnknown=1;K8S_POD_NAMESPACE={ns};K8S_POD_NAME={name};K8S_POD_UID={made.Metadata.Uid}";
        await pod.AddAsync();
        await PatchAsync(PodObject.Resource, ns, name,
            $$$"""
            { "status": { "phase": "Running", "podIP": "{{{pod.Address}}}", "podIPs": [{ "ip": "{{{pod.Address}}}" }, { "ip": "{{{pod.AddressV6}}}" }] } }
            """, "status");
        return new PolicyPodProbe($"{ns}/{name}", pod);
    }

    /// <summary>Applies objects. <c>$x/b</c> in them stands for that pod's address, <c>$x/b.6</c> for its IPv6 one.</summary>
    public void Apply(string manifest)
    {
        foreach (var pod in Pods)
        {
            manifest = manifest.Replace($"${pod.Name}.6", pod.Pod.AddressV6, StringComparison.Ordinal)
                .Replace($"${pod.Name}", pod.Pod.Address, StringComparison.Ordinal);
        }
        Server.Apply(manifest);
    }

    public Task LabelPodAsync(string pod, string value)
    {
        var (ns, name) = (pod.Split('/')[0], pod.Split('/')[1]);
        _changed[pod] = name;
        return PatchAsync(PodObject.Resource, ns, name, $$"""{ "metadata": { "labels": { "pod": "{{value}}" } } }""");
    }

    public Task LabelNamespaceAsync(string ns, string value)
    {
        _changed[ns] = ns;
        return PatchAsync(NamespaceObject.Resource, null, ns, $$"""{ "metadata": { "labels": { "ns": "{{value}}" } } }""");
    }

    /// <summary>Takes all policies away, and gives pods and namespaces back the labels that they had.</summary>
    public async Task ClearAsync()
    {
        foreach (var o in (await Api.ListAsync(NetworkPolicyObject.Resource, ObjectQuery.All, 0, null, null, default)).Items)
            await Api.DeleteAsync(NetworkPolicyObject.Resource, o.Metadata.Namespace, o.Metadata.Name!, null, default);
        foreach (var o in (await Api.ListAsync(ClusterNetworkPolicyObject.Resource, ObjectQuery.All, 0, null, null, default)).Items)
            await Api.DeleteAsync(ClusterNetworkPolicyObject.Resource, null, o.Metadata.Name!, null, default);
        foreach (var (what, value) in _changed.ToList())
            await (what.Contains('/', StringComparison.Ordinal) ? LabelPodAsync(what, value) : LabelNamespaceAsync(what, value));
        _changed.Clear();
    }

    private static string Namespace(string name, string labels) =>
        $"apiVersion: v1\nkind: Namespace\nmetadata: {{ name: {name}, labels: {{ {labels} }} }}\n";

    private Task PatchAsync<T>(ResourceKind<T> kind, string? ns, string name, string patch, string? part = null) where T : class, IApiObject =>
        Api.PatchAsync(kind, ns, name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(patch)), part, default);
}
