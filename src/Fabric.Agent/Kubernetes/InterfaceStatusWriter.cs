using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Records each pod's secondary interfaces in two annotations: one for ovn4nfv tools, and the standard one for all other tools.</summary>
/// <remarks>
/// Lives on the event loop. It compares the actual annotations with the desired ones, so the next agent writes any that this one could not. No ADD waits for
/// it.
/// </remarks>
public sealed class InterfaceStatusWriter(IKubernetesApi api, KnownPods pods, NodeProjection projection, WorkQueues queues, ILogger<InterfaceStatusWriter> log)
{
    /// <summary>A pass reads all ports, so the changes of a burst share one.</summary>
    private static readonly TimeSpan s_minInterval = TimeSpan.FromMilliseconds(500);

    private readonly ObjectWriter _writer = new(api, queues, "pod-annotations", "the annotations about a pod's interfaces could not be written", log);

    /// <summary>Keeps the annotations up to date until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken)
    {
        var (changed, ports) = (new ChangeSignal(), projection.State.Ports);
        projection.Changed += () =>
        {
            if (!ReferenceEquals(ports, projection.State.Ports))
                changed.Raise();
            ports = projection.State.Ports;
        };
        return TaskGroup.RunAsync(token =>
        [
            _writer.RunAsync(token), pods.CacheChanged.SubscribeAsync(changed.Raise, token), changed.SubscribeAsync(Plan, s_minInterval, queues.Time, token),
        ], cancellationToken);
    }

    private void Plan()
    {
        foreach (var (pod, annotations) in PendingPatches())
        {
            // The patch fails for another pod of the same name, which has a different uid, and for a pod that Multus has updated meanwhile.
            var metadata = new JsonObject { ["uid"] = pod.Uid, ["annotations"] = annotations };
            if (annotations.ContainsKey(InterfaceAnnotations.StatusKey) && pod.ResourceVersion.Length > 0)
                metadata["resourceVersion"] = pod.ResourceVersion;
            var patch = new JsonObject { ["metadata"] = metadata }.ToJsonString();
            // The status subresource changes only metadata and status, so no broader permission is needed.
            _writer.Set(new ObjectWrite(PodObject.Resource.Kind, new ObjectKey(pod.Namespace, pod.Name), pod.ResourceVersion, patch,
                (client, token) => client.PatchAsync(PodObject.Resource, pod.Namespace, pod.Name, StatusPatch.Patch(patch), "status", token)));
        }
        _writer.Prune();
    }

    private IEnumerable<(PodSummary Pod, JsonObject Annotations)> PendingPatches()
    {
        var ports = projection.State.Ports;
        foreach (var secondaries in ports.Values.Where(p => p is { Stage: PortStage.Ready, Request.OwnerInterface: not null })
                     .GroupBy(p => p.Request!.Attachment with { IfName = p.Request.OwnerInterface!.Value }))
        {
            if (ports.GetValueOrDefault(secondaries.Key) is { Stage: PortStage.Ready, Request.Pod: { } pod } primary
                && pods.Find(pod.Namespace, pod.Name) is { Annotations.Interfaces: { } requested } summary && summary.IsFor(pod)
                && AnnotationsOf(requested, primary, [.. secondaries]) is { Count: > 0 } annotations)
                yield return (summary, annotations);
        }
    }

    /// <summary>The annotations that differ from their desired values.</summary>
    private static JsonObject AnnotationsOf(InterfaceAnnotations requested, PortState primary, PortState[] secondaries)
    {
        var annotations = new JsonObject();
        if (ResultText(requested, primary, secondaries) is var text && text != requested.Result)
            annotations[requested.ResultKey] = text;
        if (NetworkStatus.Of(requested.Status, primary, secondaries) is { } status)
            annotations[InterfaceAnnotations.StatusKey] = status;
        return annotations;
    }

    private static string ResultText(InterfaceAnnotations requested, PortState primary, IEnumerable<PortState> secondaries)
    {
        var list = new JsonArray([.. secondaries.Select(p => Entry(p, p.Request!.Attachment.IfName.Value, isSecondary: true))]);
        // ONAP's variant of ovn4nfv never created the pod's primary interface, so its annotation omits it.
        if (requested.Key == InterfaceAnnotations.NfnKey)
            list.Add((JsonNode)Entry(primary, "*", isSecondary: false));
        return list.ToJsonString();
    }

    private static JsonObject Entry(PortState port, string name, bool isSecondary)
    {
        var route = port.Request!.Routes.FirstOrDefault(r => r.Destination.PrefixLength == 0 && port.Ready!.SkippedRoutes?.Contains(r) != true);
        var entry = new JsonObject
        {
            ["ip_address"] = port.Addresses.Select(a => a.ToString()).FirstOrDefault() ?? "",
            ["mac_address"] = port.Request.Mac.ToString(),
            ["gateway_ip"] = (route?.Gateway ?? port.Assigned.Values.OrderBy(a => a.Address.Address).Select(a => (IpAddress?)a.Gateway).FirstOrDefault())
                ?.ToString() ?? "",
        };
        if (isSecondary)
            entry["defaultGateway"] = route is null ? "false" : "true";
        entry["interface"] = name;
        return entry;
    }
}
