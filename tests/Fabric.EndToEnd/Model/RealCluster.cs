using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.CommandLine.Sources;
using Fabric.Egress.Agent;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Policy;

namespace Fabric.EndToEnd.Model;

/// <summary>Carries out operations on the lab's API server, agents and switches.</summary>
internal sealed class RealCluster(ModelLab lab) : IAsyncDisposable
{
    private readonly Dictionary<string, Pod> _pods = [], _claimed = [];
    private readonly Dictionary<string, PolicyMode> _policies = [];
    private readonly Dictionary<string, DateTimeOffset> _createdAt = [];
    private readonly List<Pod> _oldSandboxes = [];
    private EchoServer? _web;
    private ServiceFault _serviceFault;

    public bool IsUserspace => lab.First.Options["datapath-type"] == "netdev";

    public IPAddress SourceOf(Route route) => AddressOf(_pods[route.Pod], route.IsV6);

    public IPAddress NodeAddressOf(Route route) => route.IsV6 ? _pods[route.Pod].Node.Lab.AddressV6! : _pods[route.Pod].Node.Lab.Address;

    public IPEndPoint TargetOf(Route route) => route.Host == Host.Endpoint
        ? new IPEndPoint(AddressOf(_pods[ClusterModel.Web], route.IsV6), ModelLab.TargetPort)
        : new IPEndPoint(ModelLab.AddressOf(route.Host, route.IsV6), ModelLab.Port);

    public EchoClient Open(Route route) => new(_pods[route.Pod].Namespace, TargetOf(route), route.IsUdp);

    public async Task ApplyAsync(Operation operation)
    {
        switch (operation)
        {
            case PutPolicy put:
                if (put.IsRecreated)
                    await DeletePolicyAsync(put.Name);
                lab.Server.Apply(ModelManifests.Policy(put.Name, put.Policy));
                _policies[put.Name] = put.Policy.Mode;
                break;
            case DeletePolicy deleted:
                await DeletePolicyAsync(deleted.Name);
                break;
            case ReplacePod pod:
                await ReplaceAsync(pod);
                break;
            case DeleteOldSandboxes:
                await DeleteOldSandboxesAsync();
                break;
            case Relabel pod:
                await PatchPodAsync(pod.Name, null, $$"""{"metadata": {"labels": {"app": "{{pod.App}}"} } }""");
                break;
            case SetService service:
                await SetServiceAsync(service.Fault);
                break;
            case Visit visit:
                lab.Visits.Add((visit.Pod, visit.Name));
                await Task.WhenAll(ModelLab.Families.Select(v6 => ResolveAsync(visit, v6)));
                break;
            case SetEgressIp { Exists: true }:
                lab.Server.Apply(ModelManifests.EgressAddress);
                break;
            case SetEgressIp:
                await lab.Api.DeleteAsync(EgressAddressObject.Resource, null, "model", null, default);
                break;
            case DeleteClusterStore:
                StoreRecovery.DeleteSqlite(lab);
                break;
            case RestartAgent restart:
                await RestartAgentAsync(lab.Nodes[restart.Node]);
                break;
            case RestartSwitch restart:
                await RestartSwitchAsync(lab.Nodes[restart.Node]);
                break;
        }
    }

    /// <summary>The answer of <c>what-if</c> for the change from one model's objects to the other's.</summary>
    public async Task<ToolRun> WhatIfAsync(ClusterModel before, ClusterModel after)
    {
        var folder = Path.GetDirectoryName(lab.First.JournalPath)!;
        var (old, proposed) = (Path.Combine(folder, "old.yaml"), Path.Combine(folder, "new.yaml"));
        await File.WriteAllTextAsync(old, ModelManifests.Chart(before, lab.Nodes));
        await File.WriteAllTextAsync(proposed, ModelManifests.Chart(after, lab.Nodes));
        return await FabricTool.RunAsync(lab.First, "what-if", "-f", proposed, "--base", old, "-o", "json");
    }

    /// <summary>Whether a pod of this name has resolved the name in any test.</summary>
    public bool HasEverResolved(string pod, string name) => lab.Visits.Contains((pod, name));

    public async Task<JsonNode> DiagnoseAsync(Route route) => (await FabricTool.RunAsync(_pods[route.Pod].Node,
        "why", $"{SourceOf(route)}", $"{TargetOf(route)}", "--proto", route.IsUdp ? "udp" : "tcp",
        "--since", "1m", "-o", "json")).Json["diagnosis"]!;

    public async Task<long> CountEventsAsync()
    {
        var events = 0L;
        foreach (var node in lab.Nodes)
        {
            await using var journal = SqliteNodeJournal.OpenReadOnly(node.JournalPath);
            events += journal.LastOrdering;
        }
        return events;
    }

    public async ValueTask DisposeAsync()
    {
        _web?.Dispose();
        if (_serviceFault != ServiceFault.None)
            await SetServiceAsync(ServiceFault.None);
        foreach (var name in _pods.Keys.ToArray())
            await DeletePodAsync(name);
        foreach (var name in _policies.Keys.ToArray())
            await DeletePolicyAsync(name);
        await ApplyAsync(new SetEgressIp(Exists: false));
        await DeleteOldSandboxesAsync();
    }

    private static IPAddress AddressOf(Pod pod, bool v6) => IPAddress.Parse(v6 ? pod.AddressV6 : pod.Address);

    private static async Task RestartAgentAsync(EndToEndNode node)
    {
        // A starting agent extends the valid answers, so those that the model takes as expired must be.
        using var client = AdminClient.Connect(node.Options["admin-socket"]);
        await DomainLab.UntilAsync(async () => JsonNode.Parse(await client.GetStringAsync("/v1/domains"))!["answers"]!.AsArray().Select(a => a!["answer"]!)
            .All(a => $"{a["status"]}" != "valid" || a["expires"]!.GetValue<DateTimeOffset>() > DateTimeOffset.UtcNow.AddHours(1)), "the answers expire");
        node.Agent!.Terminate();
        await node.StartAsync();
        await UntilAnswersAreReadAsync(node);
    }

    private static async Task RestartSwitchAsync(EndToEndNode node)
    {
        node.Ovs.StopVswitchd();
        node.Ovs.StartVswitchd();
        await UntilAnswersAreReadAsync(node);
        await node.WaitUntilReadyAsync();
    }

    private static Task UntilAnswersAreReadAsync(EndToEndNode node) => DomainLab.UntilAsync(() => Task.FromResult(
        File.Exists(node.Ovs.ManagementSocket(EndToEndNode.BridgeName))
        && node.Ovs.Ofctl("dump-flows", EndToEndNode.BridgeName, "table=151").Contains("actions=", StringComparison.Ordinal)), "the agent reads answers");

    private Task ResolveAsync(Visit visit, bool v6)
    {
        var query = DnsWire.Query(visit.Name, v6, visit.Expires ? ModelLab.ExpiringQuery : (ushort)1);
        return DomainLab.UntilAsync(
            async () => await LabDns.AskAsync(_pods[visit.Pod].Namespace, DomainLab.Scripted(v6), query, within: DomainPod.Briefly) is not null, "DNS answers");
    }

    private async Task ReplaceAsync(ReplacePod replaced)
    {
        var (name, node) = (replaced.Name, lab.Nodes[replaced.Node]);
        await DeletePodAsync(name);
        lab.Server.Apply(ModelManifests.Pod(name, replaced.App, node, replaced.Source));
        var uid = (await lab.Api.GetAsync(PodObject.Resource, "default", name, default)).Metadata.Uid;
        var pod = _pods[name] = node.NewPod(ipv6: true);
        _createdAt[$"default/{name}"] = DateTimeOffset.UtcNow;
        pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={uid}";
        await (replaced.Source == AddressSource.Claim ? AttachToClaimAsync(name, pod) : pod.AddWhenReadyAsync());
        Assert.StartsWith(((string[])["10.244.", "10.60.", "10.61."])[(int)replaced.Source], pod.Address, StringComparison.Ordinal);
        Assert.Distinct(_pods.Values.Concat(_oldSandboxes).SelectMany(sandbox => new[] { sandbox.Address, sandbox.AddressV6 }));
        await PatchPodAsync(name, "status",
            $$"""{"status": {"phase": "Running", "podIP": "{{pod.Address}}", "podIPs": [{"ip": "{{pod.Address}}"}, {"ip": "{{pod.AddressV6}}"}]} }""");
        if (name != ClusterModel.Web)
            return;
        _web?.Dispose();
        _web = new EchoServer(pod.Namespace, ModelLab.TargetPort, ModelLab.Families.Select(v6 => AddressOf(pod, v6)));
        PutEndpoints();
    }

    private void PutEndpoints() =>
        lab.Server.Apply(string.Join("\n---\n", ModelLab.Families.Select(v6 => ModelManifests.EndpointSlice(_pods[ClusterModel.Web], v6, _serviceFault))));

    private async Task SetServiceAsync(ServiceFault fault)
    {
        // kubectl apply merges ports by their number, so it can't change two that differ only in their protocol.
        var spec = YamlObjects.Read(ModelManifests.Service(_serviceFault = fault)).Single().Object.GetProperty("spec");
        var patch = new ApiPatch.Merge(Encoding.UTF8.GetBytes($$"""{"spec": {{spec}} }"""));
        await lab.Api.PatchAsync(ServiceObject.Resource, "default", ClusterModel.Web, patch, null, default);
        PutEndpoints();
    }

    private async Task AttachToClaimAsync(string name, Pod pod)
    {
        lab.Server.Apply(ModelManifests.Claim(name));
        var previous = _claimed.GetValueOrDefault(name, pod);
        if (_oldSandboxes.Contains(previous))
        {
            (await pod.Call("ADD").RunAsync()).MustFail(11);
            await DeleteOldSandboxesAsync();
        }
        await (_claimed[name] = pod).AddWhenReadyAsync();
        Assert.Equal((previous.Address, previous.AddressV6), (pod.Address, pod.AddressV6));
    }

    private Task<PodObject> PatchPodAsync(string name, string? subresource, string json) =>
        lab.Api.PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(json)), subresource, default);

    private async Task DeletePodAsync(string name)
    {
        if (_pods.Remove(name, out var old))
            _oldSandboxes.Add(old);
        await lab.Api.DeleteAsync(PodObject.Resource, "default", name, null, default);
    }

    private async Task DeleteOldSandboxesAsync()
    {
        foreach (var pod in _oldSandboxes)
        {
            await pod.DelAsync();
            pod.Dispose();
        }
        _oldSandboxes.Clear();
    }

    private Task<bool> DeletePolicyAsync(string name) => _policies.Remove(name, out var mode) && mode == PolicyMode.Admin
        ? lab.Api.DeleteAsync(ClusterNetworkPolicyObject.Resource, null, name, null, default)
        : lab.Api.DeleteAsync(NetworkPolicyObject.Resource, "default", name, null, default);
}
