using System.Text;
using System.Text.Json;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Simulation;

/// <summary>What the API would say of every pod.</summary>
internal sealed class FakeAnnotations : IAddStep
{
    public PodAnnotations Answer { get; set; } = PodAnnotations.None;

    public List<PodRef> Unread { get; } = [];

    public ValueTask<CniRequest> EnrichAsync(CniRequest request, CancellationToken cancellationToken) => new(request with { Annotations = Answer });

    public void OnAttached(CniRequest request)
    {
        if (request.Configuration.Annotations == AppliedAnnotations.Unread)
            Unread.Add(request.Args.Pod!);
    }
}

/// <summary>The production node, with calls for pods that have annotations.</summary>
internal sealed class AnnotatedNode(SimulationRun run, SimulatedMachine machine, params ConfigurationReader[] readers)
{
    public const string Pod = "K8S_POD_NAMESPACE=demo;K8S_POD_NAME=a;K8S_POD_UID=uid-1";

    private readonly Dictionary<string, KernelState.PodNamespace> _namespaces = [];
    private int _calls;

    public FakeAnnotations Annotations => machine.Annotations;

    public string Message { get; private set; } = "";

    public async Task StartAsync()
    {
        while (machine.Agent.Core is null)
            await Task.Delay(TimeSpan.FromMilliseconds(10), run.Loop.Time);
    }

    /// <returns>The first address and the MAC, or the error's code.</returns>
    public async Task<string> AddAsync(string more = "", string ifName = "eth0", string args = Pod, string container = "c1")
    {
        while (true)
        {
            var result = await CallAsync("ADD", more, ifName, args, container);
            using var json = JsonDocument.Parse(result!.Stdout);
            var root = json.RootElement;
            if (result.ExitCode == 0)
            {
                return $"{root.GetProperty("ips")[0].GetProperty("address").GetString()!.Split('/')[0]} "
                    + root.GetProperty("interfaces")[1].GetProperty("mac").GetString();
            }
            Message = root.GetProperty("msg").GetString()!;
            if (root.GetProperty("code").GetInt32() is not (int)CniErrorCode.TryAgainLater and var code)
                return $"{code}";
            await Task.Delay(TimeSpan.FromSeconds(1), run.Loop.Time);
        }
    }

    /// <summary>Waits until all is as these attachments need it. An ADD is answered before its last event is folded.</summary>
    public async Task SettleAsync(IReadOnlyCollection<AttachmentId> attached)
    {
        while (HostAudit.WhyNotInStep(machine, attached, []) is not null)
            await Task.Delay(TimeSpan.FromMilliseconds(10), run.Loop.Time);
    }

    /// <summary>Repeats DEL until it succeeds, as runtimes do.</summary>
    public async Task DelAsync(string container = "c1")
    {
        while (await CallAsync("DEL", "", "eth0", Pod, container) is not { ExitCode: 0 })
            await Task.Delay(TimeSpan.FromSeconds(1), run.Loop.Time);
    }

    /// <returns>Null if the agent does not answer.</returns>
    public async Task<CniResultFrame?> CallAsync(string command, string more, string ifName, string args, string container)
    {
        var stdin = $$"""{"cniVersion":"1.1.0","name":"pods","type":"fabric-cni"{{more}}}""";
        var frame = new CniRequestFrame(
            command, container, "/run/netns/x", ifName, args, "", CniNetNs.Attached, Encoding.UTF8.GetBytes(stdin));
        var request = ((CniParseResult.Parsed)CniRequest.Parse(frame, new CorrelationId($"c{++_calls}"), readers)).Request;
        if (!_namespaces.TryGetValue(container, out var ns))
            _namespaces[container] = ns = machine.NewNamespace();
        using var sandbox = new SimulatedSandbox(machine.Kernel, ns);
        return await machine.Agent.CallAsync(request, sandbox);
    }
}
