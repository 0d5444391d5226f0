using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>The kernel as one agent reaches it: slow, and between two of its steps the agent may die.</summary>
/// <remarks>The order of steps is that of the real driver: pair, alias, addresses; tombstone of the pod's end, then the pair.</remarks>
internal sealed class SimulatedKernel(SimulationRun run, SimulatedProcess process, SimulatedMachine machine) : IKernel
{
    private readonly KernelState _state = machine.Kernel;

    public async Task<PodLinkResult> AttachAsync(PodLinkRequest request, Sandbox sandbox, CancellationToken cancellationToken)
    {
        if (_state.LinkDelay?.Invoke(request.Attachment) is { } delay)
            await Task.Delay(delay, process.Time, CancellationToken.None);
        await StepAsync("attach", machine.Faults.KernelFails);
        var pod = ((SimulatedSandbox)sandbox).Namespace;
        var podName = request.Attachment.IfName.Value;
        var link = TakeOver(request, pod, podName);
        var adopted = link is not null;
        ImmutableArray<PodRoute>? leftOut;
        if (link is null)
        {
            if (pod.Interfaces.ContainsKey(podName))
                throw new KernelException(RejectionCode.InterfaceExists, "attach", $"{podName} exists", isTransient: false);
            link = _state.Create(request.HostInterface.Value, pod, podName);
        }
        try
        {
            await StepAsync("set alias", machine.Faults.AttachBreaks);
            Require(link);
            link.Alias = request.Attachment;
            await StepAsync("add addresses", machine.Faults.AttachBreaks);
            Require(link);
            leftOut = _state.Configure(link, request);
            await StepAsync("get link", 0);
        }
        catch (KernelException) when (!adopted)
        {
            if (!link.IsGone)
                _state.Delete(link);
            throw;
        }
        return new PodLinkResult(link.Index, HostMacOf(link), link.PodIndex, request.Mac, request.MtuBytes, leftOut);
    }

    public async Task AnnounceAsync(PodLinkRequest request, Sandbox sandbox, Task forwarding, CancellationToken cancellationToken)
    {
        await StepAsync("announce", machine.Faults.KernelFails);
        if (!((SimulatedSandbox)sandbox).Namespace.Interfaces.ContainsKey(request.Attachment.IfName.Value))
            throw Declined("announce", $"{request.Attachment.IfName}: No such device");
        await forwarding;
    }

    public async Task<IAsyncEnumerable<MacAddress>> WatchMacAsync(
        AttachmentId attachment, Sandbox sandbox, CancellationToken cancellationToken)
    {
        // No plugin runs behind Fabric's here.
        await StepAsync("watch the MAC", 0);
        return AsyncEnumerable.Empty<MacAddress>();
    }

    public async Task DetachAsync(
        AttachmentId attachment, InterfaceName hostInterface, Sandbox? sandbox, CancellationToken cancellationToken)
    {
        await StepAsync("detach", machine.Faults.KernelFails);
        // A host's end that is marked for removal is as good as deleted: after a crash, the next start deletes it.
        if (_state.Links.TryGetValue(hostInterface.Value, out var link) && !link.IsForeign
            && (link.Alias is null || link.Alias == attachment))
            _state.Delete(link);
        await StepAsync("rename the pod's end", machine.Faults.KernelFails);
        var podName = attachment.IfName.Value;
        if (sandbox is SimulatedSandbox { Namespace: var pod }
            && pod.Interfaces.TryGetValue(podName, out var inside) && inside is not null && inside.Alias == attachment)
        {
            pod.Interfaces.Remove(podName);
            inside.PodName = $"gone{inside.Index}";
            inside.Addresses.Clear();
            inside.IsUp = false;
            inside.Seen = inside.Seen with { IsUp = false };
        }
        await StepAsync("delete link", 0);
    }

    public Task<VfLookup> FindVfAsync(string address, CancellationToken cancellationToken) =>
        Task.FromResult<VfLookup>(new VfLookup.Invalid("absent: this machine has no network cards"));

    public Task ReleaseVfAsync(AssignedVf assigned, Sandbox? sandbox, CancellationToken cancellationToken) => Task.CompletedTask;

    public async Task DeleteForeignLinkAsync(InterfaceName hostInterface, CancellationToken cancellationToken)
    {
        await StepAsync("delete a foreign link", machine.Faults.KernelFails);
        if (_state.Links.TryGetValue(hostInterface.Value, out var link) && link.Alias is null)
            _state.Delete(link);
    }

    public void FlushConnections(ImmutableArray<IpAddress> addresses)
    {
        // Packets are walked through flow tables here, and the host translates none.
    }

    public void FlushOutboundConnections(ImmutableArray<IpAddress> addresses) => FlushConnections(addresses);

    public async Task<PodLinkStatus?> InspectAsync(AttachmentId attachment, Sandbox sandbox, CancellationToken cancellationToken)
    {
        await StepAsync("inspect", machine.Faults.KernelFails);
        return ((SimulatedSandbox)sandbox).Namespace.Interfaces.GetValueOrDefault(attachment.IfName.Value)?.Seen;
    }

    public async Task<int?> FindMtuAsync(InterfaceName name, CancellationToken cancellationToken)
    {
        await StepAsync("read an MTU", machine.Faults.KernelFails);
        return _state.Links.GetValueOrDefault(name.Value)?.Seen?.MtuBytes;
    }

    public async Task<bool> SetMtuAsync(PortEvent.AttachmentRequested request, int previousMtu, CancellationToken cancellationToken)
    {
        await StepAsync("set an MTU", machine.Faults.KernelFails);
        if (_state.Links.GetValueOrDefault(request.HostInterface.Value) is { Seen: { } seen } link && seen.MtuBytes == previousMtu)
            link.Seen = seen with { MtuBytes = request.MtuBytes };
        return true;
    }

    public async Task<ImmutableArray<HostLink>> ListHostLinksAsync(CancellationToken cancellationToken)
    {
        await StepAsync("list links", machine.Faults.KernelFails);
        return [.. _state.Links.Values.Where(l => l.Alias is not null)
            .Select(l => new HostLink(new InterfaceName(l.Name), l.Alias!.Value, l.Index))];
    }

    public async Task<ImmutableArray<HostLinkRepair>> RepairLinksAsync(
        ImmutableArray<HostLinkRequest> desired, CancellationToken cancellationToken)
    {
        await StepAsync("repair links", machine.Faults.KernelFails);
        var repairs = ImmutableArray.CreateBuilder<HostLinkRepair>();
        foreach (var request in desired)
        {
            if (!_state.Links.TryGetValue(request.Name.Value, out var link) || link.Index != request.IfIndex || link.IsHostUp)
                continue;
            link.IsHostUp = true;
            repairs.Add(new HostLinkRepair(request.Attachment, ["it was down"]));
        }
        return repairs.ToImmutable();
    }

    public Task WatchAsync(Action changed, CancellationToken cancellationToken)
    {
        _state.Watched = () => process.Post(_ => changed(), null);
        return Task.Delay(Timeout.InfiniteTimeSpan, process.Time, cancellationToken);
    }

    public async Task<GatewayResult> ConfigureGatewayAsync(GatewayRequest request, CancellationToken cancellationToken)
    {
        await StepAsync("configure the gateway", machine.Faults.KernelFails);
        _state.AcceptsDirectPackets = request.Features.Any(feature => feature.RoutesPods);
        return new GatewayResult([], []);
    }

    public async Task<ImmutableArray<string>> SolicitNeighborsAsync(ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken)
    {
        await StepAsync("warm", machine.Faults.KernelFails);
        return [];
    }

    private KernelState.Veth? TakeOver(PodLinkRequest request, KernelState.PodNamespace pod, string podName)
    {
        if (!_state.Links.TryGetValue(request.HostInterface.Value, out var link))
            return null;
        if (link.IsForeign || link.Alias is { } alias && alias != request.Attachment)
            throw Declined("attach", $"{link.Name} belongs to somebody else");
        if (link.Alias is not null && ReferenceEquals(link.Pod, pod) && link.PodName == podName)
            return link;
        _state.Delete(link);
        return null;
    }

    private async Task StepAsync(string operation, double failing)
    {
        run.Loop.AssertOnLoop(operation);
        machine.StepTaken($"kernel {operation}");
        await Task.Delay(run.Random.UpTo(machine.Faults.SlowestCall), process.Time);
        if (run.Random.Chance(failing))
        {
            process.Note($"kernel: {operation} fails");
            throw new KernelException(RejectionCode.Kernel, operation, "simulated failure", isTransient: true);
        }
    }

    private static MacAddress HostMacOf(KernelState.Veth link) =>
        MacAddress.Parse(string.Create(CultureInfo.InvariantCulture, $"02:00:00:00:{link.Index >> 8 & 0xff:x2}:{link.Index & 0xff:x2}"));

    private static void Require(KernelState.Veth link)
    {
        if (link.IsGone)
            throw Declined("configure", $"{link.Name}: No such device");
    }

    private static KernelException Declined(string operation, string message) => new(RejectionCode.Kernel, operation, message, isTransient: false);
}
