using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>Makes nodes, namespaces and pods. Few labels, names and numbers are in use, so that policies meet them often.</summary>
internal sealed class RandomObjects(Random random)
{
    /// <summary>The virtual network to which all attachments lead.</summary>
    public const string VirtualNetwork = "blue";

    public static IReadOnlyList<string> Namespaces { get; } = ["shop", "bank", "tools"];

    /// <summary>Two attachments of one network, so that a policy for one of them sees only some of its pods.</summary>
    public static IReadOnlyList<string> Attachments { get; } = ["shop/lan", "bank/lan"];

    public static IReadOnlyList<string> ServiceAccounts { get; } = ["default", "robot", "backup"];

    private static readonly (string Key, string[] Values)[] PodLabels =
        [("app", ["web", "db", "cache"]), ("stage", ["test", "live"]), ("legacy", [""])];

    private static readonly (string Key, string[] Values)[] PlaceLabels = [("team", ["red", "blue"]), ("stage", ["test", "live"])];

    private static readonly (string Name, string Protocol, int[] Numbers)[] Ports =
        [("http", "TCP", [80, 81, 8080]), ("dns", "UDP", [53, 5353]), ("dns", "TCP", [53, 54]), ("signal", "SCTP", [80, 2905])];

    /// <summary>Three nodes, their pods and the policies for them.</summary>
    public ApiObjects Cluster(RandomPolicies policies)
    {
        var cluster = new ApiObjects(LabNode.All.Select(node => node.ToObject(Labels(PlaceLabels)))
            .Concat(Namespaces.Select(Namespace)).Concat(Attachments.Select(Attachment)));
        for (var i = random.Next(5, 12); i > 0; i--)
            cluster = cluster.With(Pod(cluster, random.One(Namespaces), $"pod-{i}"));
        for (var i = random.Next(2, 11); i > 0; i--)
            cluster = cluster.With(policies.Any(i));
        return cluster.With(RandomApiServers.Slice(random));
    }

    public JsonObject Namespace(string name)
    {
        var labels = Labels(PlaceLabels);
        labels["kubernetes.io/metadata.name"] = name;
        return new JsonObject
        {
            ["apiVersion"] = "v1", ["kind"] = "Namespace", ["metadata"] = new JsonObject { ["name"] = name, ["labels"] = labels },
        };
    }

    /// <summary>A pod at any stage of its life, with addresses that no other has, unless that one is being deleted.</summary>
    public JsonObject Pod(ApiObjects cluster, string ns, string name)
    {
        var node = random.One(LabNode.All);
        var onHost = random.In(7);
        var pod = new JsonObject
        {
            ["apiVersion"] = "v1", ["kind"] = "Pod",
            ["metadata"] = new JsonObject { ["namespace"] = ns, ["name"] = name, ["uid"] = $"uid-{ns}-{name}", ["labels"] = Labels(PodLabels) },
            ["spec"] = Spec(node, onHost),
        };
        // Finalizers keep such an object, whatever has become of the pod.
        if (random.In(15))
            pod["metadata"]!["deletionTimestamp"] = "2026-05-03T09:14:20Z";
        if (random.In(4))
            pod["status"] = new JsonObject { ["phase"] = "Pending" };
        else
            GiveAddresses(cluster, pod, node, onHost);
        if (random.In(6))
            pod["status"]!["phase"] = random.One(["Succeeded", "Failed"]);
        return pod;
    }

    /// <summary>The object with labels of another draw.</summary>
    public JsonObject Relabelled(JsonObject labelled)
    {
        var copy = (JsonObject)labelled.DeepClone();
        copy["metadata"]!["labels"] = labelled.Text("kind") switch
        {
            "Pod" => Labels(PodLabels),
            "Namespace" => Namespace(labelled.Name())["metadata"]!["labels"]!.DeepClone(),
            _ => Labels(PlaceLabels),
        };
        return copy;
    }

    /// <summary>The pod after a restart of its sandbox: running, with other addresses on the same node.</summary>
    public JsonObject Moved(ApiObjects cluster, JsonObject pod)
    {
        var copy = (JsonObject)pod.DeepClone();
        copy["metadata"]!.AsObject().Remove("annotations");
        GiveAddresses(cluster, copy, LabNode.Of(pod["spec"].Text("nodeName")), copy["spec"]!["hostNetwork"] is not null);
        return copy;
    }

    private static JsonObject Attachment(string name) => new()
    {
        ["apiVersion"] = "k8s.cni.cncf.io/v1", ["kind"] = "NetworkAttachmentDefinition",
        ["metadata"] = new JsonObject { ["namespace"] = name.Split('/')[0], ["name"] = name.Split('/')[1] },
        ["spec"] = new JsonObject { ["config"] = $$"""{"cniVersion":"1.1.0","name":"lan","type":"fabric","network":"{{VirtualNetwork}}"}""" },
    };

    private JsonObject Labels((string Key, string[] Values)[] from) => new(
        from.Where(_ => random.In(65)).Select(label => KeyValuePair.Create(label.Key, (JsonNode?)random.One(label.Values))));

    private JsonObject Spec(LabNode node, bool onHost)
    {
        var spec = new JsonObject
        {
            ["nodeName"] = node.Name, ["serviceAccountName"] = random.One(ServiceAccounts), ["containers"] = new JsonArray(Container("main")),
        };
        if (onHost)
            spec["hostNetwork"] = true;
        if (random.In(15))
        {
            var first = Container("first");
            if (random.In(70))
                first["restartPolicy"] = "Always";
            spec["initContainers"] = new JsonArray(first);
        }
        return spec;
    }

    private JsonObject Container(string name)
    {
        var container = new JsonObject { ["name"] = name };
        // A name is unique in its container.
        var ports = Ports.Where(_ => random.In(45)).DistinctBy(port => port.Name).Select(port =>
        {
            var made = new JsonObject { ["name"] = port.Name, ["containerPort"] = random.One(port.Numbers), ["protocol"] = port.Protocol };
            if (port.Protocol == "TCP" && random.In(30))
                made.Remove("protocol");
            return (JsonNode)made;
        }).ToArray();
        if (ports.Length > 0)
            container["ports"] = new JsonArray(ports);
        return container;
    }

    private void GiveAddresses(ApiObjects cluster, JsonObject pod, LabNode node, bool onHost)
    {
        var left = PodSight.IsLeaving(pod) ? [] : cluster.Interfaces.Where(i =>
            i.Network is null && PodSight.IsLeaving(i.Pod) && i.Pod["spec"].Text("nodeName") == node.Name).GroupBy(i => i.Pod).ToArray();
        IPAddress[] addresses = onHost ? [node.Address]
            : left.Length > 0 && random.In(70) ? [.. random.One(left).Select(i => i.Address)]
            : FreeAddresses(cluster, node, null);
        pod["status"] = new JsonObject
        {
            ["phase"] = "Running", ["podIPs"] = new JsonArray([.. addresses.Select(address => new JsonObject { ["ip"] = address.ToString() })]),
        };
        if (onHost || random.In(60))
            return;
        var status = new JsonArray(
            new JsonObject { ["name"] = "fabric", ["interface"] = "eth0", ["ips"] = Texts(addresses), ["default"] = true },
            new JsonObject { ["name"] = random.One(Attachments), ["interface"] = "net1", ["ips"] = Texts(FreeAddresses(cluster, node, VirtualNetwork)) });
        pod["metadata"]!["annotations"] = new JsonObject { ["k8s.v1.cni.cncf.io/network-status"] = status.ToJsonString() };
    }

    private IPAddress[] FreeAddresses(ApiObjects cluster, LabNode node, string? network)
    {
        int host;
        do
            host = random.Next(10, 40);
        while (cluster.Interfaces.Any(i => i.Network == network && (i.Address.Equals(node.At(host, v6: false)) || i.Address.Equals(node.At(host, v6: true)))));
        return random.Next(10) switch
        {
            0 => [node.At(host, v6: false)],
            1 => [node.At(host, v6: true)],
            _ => [node.At(host, v6: false), node.At(host, v6: true)],
        };
    }

    private static JsonArray Texts(IPAddress[] addresses) => new([.. addresses.Select(address => (JsonNode)address.ToString())]);
}
