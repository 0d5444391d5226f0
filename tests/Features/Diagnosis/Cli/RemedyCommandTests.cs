using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests;
using Fabric.History.Tests.Traffic;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.Cli.Tests;

/// <summary>Pastes each kind of command that <c>fabric why</c> suggests into a shell, with kubectl and a real API server.</summary>
[Trait("Feature", "diagnosis")]
[Trait("Tier", "release")]
public sealed partial class RemedyCommandTests(RemedyCluster cluster) : WorkloadIncidentTestBase, IClassFixture<RemedyCluster>
{
    private const string Outsider = "192.0.2.50", LoadBalancerIp = "192.0.2.80";
    private const ushort NodePort = 31000;

    private static readonly string[] s_viaService = ["deploy/web", "svc/db"], s_direct = ["deploy/web", "sts/db:5432"];

    private static readonly ServiceRecord s_nodePort = DbService with { Ports = [DbService.Ports[0] with { NodePort = NodePort }] };

    /// <summary>By name: a part of the expected command, and the incident. An incident returns the arguments of <c>fabric why</c>.</summary>
    private static readonly Dictionary<string, (string Command, Func<RemedyCommandTests, Task<string[]>> Arrange)> s_incidents = new()
    {
        ["denied pod"] = ("kubectl apply", t => t.DenyAsync(DbService, s_viaService)),
        ["denied host"] = ("kubectl apply", t => t.DenyHostAsync()),
        ["rule with the Service's port"] = ("kubectl edit networkpolicy", t => t.DenyHostAsync(Allow("tcp/80"))),
        ["Deny rule"] = ("kubectl edit clusternetworkpolicy", t => t.DenyAsync(DbService, s_direct,
            SamplePolicies.Rule(1, SamplePolicies.Lockdown, "ingress[0]", PolicyTier.Admin, 1000, PolicyAction.Deny, null, null))),
        ["Deny rule of a TrafficPolicy"] = ("kubectl edit trafficpolicy", t => t.DenyAsync(DbService, s_direct,
            SamplePolicies.Rule(1, new("TrafficPolicy", "shop", "block"), "ingress[0]", PolicyTier.NetworkPolicy, -1, PolicyAction.Deny, null, null))),
        ["denied ping"] = ("ports: [{protocol: ICMP, type: 8}]", t => t.DenyAsync(DbService, ["deploy/web", "sts/db", "--proto", "icmp"])),
        ["no local endpoint"] = ("/spec/internalTrafficPolicy", t => t.ServeAsync(DbService with { InternalPolicy = TrafficPolicy.Local }, s_viaService)),
        ["no endpoint at the node port"] =
            ("/spec/externalTrafficPolicy", t => t.ServeAsync(s_nodePort with { ExternalPolicy = TrafficPolicy.Local }, t.ViaNodePort)),
        ["source range"] = ("/spec/loadBalancerSourceRanges", t => t.ServeAsync(s_nodePort with
        {
            Addresses = DbService.Addresses.Add(new(IpAddress.Parse(LoadBalancerIp), ServiceAddressKind.LoadBalancer)),
            SourceRanges = [Cidr.Parse("198.51.100.0/24")],
        }, [Outsider, $"{LoadBalancerIp}:80"])),
        ["wrong target port"] = ("/spec/ports/0/targetPort", t => t.RefuseTargetPortAsync()),
        ["no such port"] = ("kubectl edit service", t => t.ServeAsync(DbService, ["deploy/web", "svc/db:81"])),
        ["former ClusterIP"] = ("kubectl get service", t => t.ChangeClusterIpAsync()),
        ["no selected pod"] = ("kubectl get pods -n shop --show-labels", t => t.ServeAsync(DbService, s_viaService, [])),
        ["changed selector"] = ("/spec/selector", t => t.ChangeSelectorAsync()),
        ["rollout"] = ("kubectl rollout undo", t => t.RollOutAsync()),
        ["no endpoint without a selector"] = ("kubectl get endpointslices", t => t.ServeAsync(DbService with { Selector = null }, s_viaService, [])),
        ["unready pod"] = ("kubectl describe pods -n shop -l", t => t.ServeAsync(DbService, s_viaService, [new(t.Flow.Target.Address, EndpointState.Unready)])),
        ["no pod"] = ("kubectl get pods,events", t => t.RemoveServerAsync()),
        ["refusal"] = ("kubectl logs -n shop", t => t.FailAsync(t.Flow, TrafficOutcome.Refused, s_direct)),
        ["restart"] = ("kubectl logs --previous", t => t.CrashAsync()),
        ["silent pod"] = ("kubectl describe pod -n shop", t => t.HangAsync()),
        ["proxy"] = ("kubectl get pods -A",
            t => t.FailAsync(t.Flow with { Target = Flows.External("10.96.0.9"), Port = 80 }, TrafficOutcome.Refused, s_viaService)),
        ["resolver"] = ("kubectl logs -n kube-system", t => t.FailAsync(
            t.Flow with { Protocol = PortRange.Udp, Port = 53, Lookup = new("pay.example", "SERVFAIL") }, TrafficOutcome.DnsError, [])),
        ["Open vSwitch down"] = ("kubectl get pods -n fabric-system", t => t.FaultAsync(FaultKind.Switch)),
        ["node down"] = ("kubectl describe node", t => t.FaultAsync(FaultKind.Underlay, FaultKind.Member)),
    };

    private ServiceRecord _service = DbService;

    public static TheoryData<string> Incidents => [.. s_incidents.Keys];

    private string[] ViaNodePort => [Outsider, $"{NodeA.Vtep}:{NodePort}"];

    [SkippableTheory]
    [MemberData(nameof(Incidents))]
    public async Task The_API_server_accepts_the_remedy(string incident)
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        RecordLabels(NodeA, Flow.Source);
        RecordLabels(NodeB, Flow.Target);
        var (expected, arrange) = s_incidents[incident];

        var run = await AskAsync([.. await arrange(this), "-o", "json"]);

        var command = $"{JsonNode.Parse(run.Stdout)!["diagnosis"]!["incidents"]!.AsArray().FirstOrDefault()?["remedy"]?["command"]}";
        Assert.True(command.Contains(expected, StringComparison.Ordinal), run.Stdout);
        cluster.Recreate(_service);
        cluster.Paste(command);
    }

    [Fact]
    public void Every_kind_of_command_has_an_incident()
    {
        var sources = Directory.EnumerateFiles(Path.Combine(LabCheckout.Root, "src/Features/Diagnosis"), "*.cs", SearchOption.AllDirectories)
            .SelectMany(File.ReadLines).Where(line => !line.TrimStart().StartsWith("//", StringComparison.Ordinal));

        var kinds = sources.SelectMany(line => CommandKind().Matches(line)).Select(match => match.Value).Distinct();

        Assert.All(kinds, kind => Assert.Contains(s_incidents.Values, incident => incident.Command.Contains(kind, StringComparison.Ordinal)));
    }

    /// <summary>A verb of kubectl with its resource, or the field of a patch.</summary>
    [GeneratedRegex("""(?<=["|] ?)kubectl (?!fabric|patch)[a-z]+( [a-z,]+)?|(?<="path": ")/spec/[a-zA-Z]+""")]
    private static partial Regex CommandKind();

    private async Task<string[]> ServeAsync(ServiceRecord service, string[] question, EndpointRecord[]? endpoints = null)
    {
        await RecordServiceAsync(_service = service, endpoints ?? [Ready(Flow.Target)]);
        PassMinutes(1);
        return question;
    }

    private async Task<string[]> DenyAsync(ServiceRecord service, string[] question, PolicyRule? rule = null)
    {
        await LockAsync("db-0", rule);
        return await ServeAsync(service, question);
    }

    private async Task<string[]> DenyHostAsync(PolicyRule? rule = null)
    {
        await DenyAsync(DbService, [], rule);
        var source = new TrafficEnd(NodeA.Vtep, TrafficEndKind.Node, NodeA.Name);
        Record(TrafficOutcome.Unanswered, 3, Flow with { Source = source, Service = Flows.Service, TranslatedSource = NodeA.PodCidr.At(1) });
        return [$"{NodeA.Vtep}", "svc/db"];
    }

    private async Task<string[]> FailAsync(TrafficFlow flow, TrafficOutcome outcome, string[] question)
    {
        await ServeAsync(DbService, question);
        Record(outcome, 3, flow);
        return question;
    }

    private async Task<string[]> RefuseTargetPortAsync()
    {
        await FailAsync(Flow with { Service = Flows.Service }, TrafficOutcome.Refused, []);
        await RecordAsync(NodeB, EvidenceRecorded.Empty with { Scans = [new(Clock.Now, Flow.Target.Address, [new(5433, ListenerScope.All)])] });
        return s_viaService;
    }

    private async Task<string[]> ChangeClusterIpAsync()
    {
        await ServeAsync(DbService, []);
        return await ServeAsync(DbService with { Addresses = [ServiceAddress.Parse("10.96.0.10")] }, ["deploy/web", "10.96.0.9:80"]);
    }

    private async Task<string[]> ChangeSelectorAsync()
    {
        await ServeAsync(DbService, []);
        return await ServeAsync(DbService with { Selector = "app=sql" }, s_viaService, []);
    }

    private async Task<string[]> RollOutAsync()
    {
        await ReplaceServerAsync(NewRevision, 60, []);
        return s_viaService;
    }

    private async Task<string[]> RemoveServerAsync()
    {
        await NodeB.DetachAsync("shop/db-0");
        return s_direct;
    }

    private async Task<string[]> CrashAsync()
    {
        await FailAsync(Flow, TrafficOutcome.Refused, s_direct);
        await RecordPodAsync(pod => pod with { Restarts = 1, LastExit = new ContainerExit(Clock.Now, "main", "Error", 1) });
        return s_direct;
    }

    private Task<string[]> HangAsync()
    {
        Attempt(TrafficOutcome.Unanswered, NodeA, NodeB);
        return Task.FromResult(s_direct);
    }

    private async Task<string[]> FaultAsync(params FaultKind[] kinds)
    {
        var faults = kinds.Select((kind, i) => new NodeFault(kind, Clock.Now.AddSeconds(i), "No reply", kind == FaultKind.Switch ? null : NodeB.Name));
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { Faults = [.. faults] });
        return await FailAsync(Flow, TrafficOutcome.Unanswered, s_direct);
    }
}
