using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class RefusedFlowLab() : KubernetesLab(1, isStore: false,
    ("pod-cidr-source", "kubernetes"), ("service-cidr", "10.96.0.0/12"), ("services", "pods"), ("audit-interval", "1s"));

/// <summary>Flows that a real Open vSwitch refuses, because an operator has limited their table, fail only the object that they belong to.</summary>
[Trait("Tier", "all")]
public sealed class RefusedFlowTests(RefusedFlowLab lab) : IClassFixture<RefusedFlowLab>
{
    private const string Full = "OFPFMFC_TABLE_FULL";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    public Task A_Service_is_named_in_status_and_by_an_Event_and_served_once_there_is_room() => WithFullTableAsync(70, async makeRoom =>
    {
        using var server = await lab.First.AddPodAsync();
        using var serving = LabTraffic.Serve(server.Namespace, 8080, "web");
        lab.Server.Apply($$$"""
            apiVersion: v1
            kind: Service
            metadata: {name: web, namespace: default}
            spec: {clusterIP: 10.96.0.80, clusterIPs: [10.96.0.80], ports: [{name: http, port: 80}]}
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: web, namespace: default, labels: {kubernetes.io/service-name: web}}
            addressType: IPv4
            endpoints: [{addresses: [{{{server.Address}}}]}]
            ports: [{name: http, port: 8080}]
            """);

        await ReportedAsync("Service", "web");
        using var client = await lab.First.AddPodAsync();
        client.MustPing(server.Address);

        await makeRoom();
        await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(client.Namespace, "10.96.0.80", 80) is not null, "the Service answers", Long);
    });

    [SkippableFact]
    public Task A_policy_is_named_and_its_pod_stays_closed() => WithFullTableAsync(120, async makeRoom =>
    {
        using var client = await lab.First.AddPodAsync();
        using var db = await NewPodAsync("db");
        await db.AddAsync();

        Isolate("db", $"{{from: [{{ipBlock: {{cidr: {client.Address}/32}}}}]}}");

        await ReportedAsync("NetworkPolicy", "db");
        LabWait.Until(() => !client.Pings(db.Address), "the pod is isolated, although the rule that allows the client is missing");
        using var other = await lab.First.AddPodAsync();
        client.MustPing(other.Address);

        await makeRoom();
        LabWait.Until(() => client.Pings(db.Address), "the rule allows the client");
    });

    [SkippableFact]
    public Task A_pod_that_can_not_be_isolated_is_not_attached() => WithFullTableAsync(130, async _ =>
    {
        using var pod = await NewPodAsync("vault");
        Isolate("vault", "");
        await LabWait.UntilAsync(async () =>
        {
            // Until the agent has the policy, the pod is attached.
            var add = await pod.Call("ADD").RunAsync();
            (await pod.DelAsync()).MustSucceed();
            return !add.Succeeded && add.Stdout.Contains($"Open vSwitch refused flows of Pod default/vault: {Full}", StringComparison.Ordinal);
        }, "ADD fails with the reason", Long);

        using var other = await lab.First.AddPodAsync();
    });

    [SkippableFact]
    public Task A_running_pod_that_can_not_be_isolated_is_cut_off() => WithFullTableAsync(130, async makeRoom =>
    {
        using Pod client = await lab.First.AddPodAsync(), stranger = await lab.First.AddPodAsync(), ledger = await NewPodAsync("ledger");
        await ledger.AddAsync();
        stranger.MustPing(ledger.Address);

        Isolate("ledger", $"{{from: [{{ipBlock: {{cidr: {client.Address}/32}}}}]}}");

        await ReportedAsync("Pod", "ledger");
        Assert.False(stranger.Pings(ledger.Address));
        stranger.MustPing(client.Address);
        await lab.First.CrashAndRestartAsync();
        Assert.False(stranger.Pings(ledger.Address));

        await makeRoom();
        LabWait.Until(() => client.Pings(ledger.Address), "the policy is enforced");
        Assert.False(stranger.Pings(ledger.Address));
    });

    private async Task<Pod> NewPodAsync(string name)
    {
        lab.Server.Apply($$$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{{name}}}, namespace: default, labels: {app: {{{name}}}}}
            spec: {nodeName: {{{lab.First.Lab.Name}}}, containers: [{name: main, image: none}]}
            """);
        var pod = lab.First.NewPod();
        var uid = (await lab.Api.GetAsync(PodObject.Resource, "default", name, default)).Metadata.Uid;
        pod.CniArgs = $"IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={uid}";
        return pod;
    }

    private void Isolate(string app, string rules) => lab.Server.Apply($$$"""
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: {{{app}}}, namespace: default}
        spec: {podSelector: {matchLabels: {app: {{{app}}}}}, policyTypes: [Ingress], ingress: [{{{rules}}}]}
        """);

    private async Task ReportedAsync(string kind, string name)
    {
        var text = $"Open vSwitch refused flows of {kind} default/{name}: {Full}";
        await LabWait.UntilAsync(
            async () => (await NodeAdmin.StatusAsync(lab.First)).Conditions.Any(c => c.StartsWith(text, StringComparison.Ordinal)), "status has the reason", Long);
        await LabWait.UntilAsync(async () => (await lab.Api.ListAsync(EventObject.Resource, new ObjectQuery("default"), 0, null, null, default)).Items.Any(
            e => (e.InvolvedObject.Kind, e.InvolvedObject.Name, e.Reason) == (kind, name, "FabricFlowsRefused") && e.Message.Contains(text, StringComparison.Ordinal)),
            $"the {kind} has an Event", Long);
    }

    /// <summary>Runs a test while a table takes no further flow, and gives it the function that ends this.</summary>
    private Task WithFullTableAsync(int table, Func<Func<Task>, Task> test) => lab.TestAsync(async () =>
    {
        LabWait.Until(() => CountFlows(70) > 0, "the Services' tables are programmed");
        lab.First.Ovs.Vsctl("--", "--id=@limit", "create", "Flow_Table", $"flow_limit={CountFlows(table)}", "overflow_policy=refuse",
            "--", "set", "Bridge", EndToEndNode.BridgeName, $"flow_tables={table}=@limit");
        try
        {
            await test(MakeRoomAsync);
        }
        finally
        {
            await MakeRoomAsync();
        }

        int CountFlows(int number) => lab.First.Flows().Count(flow => flow.Contains($"table={number},", StringComparison.Ordinal));

        Task MakeRoomAsync()
        {
            lab.First.Ovs.Vsctl("clear", "Bridge", EndToEndNode.BridgeName, "flow_tables");
            return LabWait.UntilAsync(async () => !(await NodeAdmin.StatusAsync(lab.First)).Conditions.Any(c => c.Contains(Full, StringComparison.Ordinal)),
                "the refused flows are tried again", Long);
        }
    });
}
