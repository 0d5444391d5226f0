using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>What a pod configured for the Linen CNI plugin needs. Stored in the Open vSwitch bridge's <c>external_ids</c> until the pod is deleted.</summary>
/// <param name="Network">The CNI network's name, which GC uses to select attachments.</param>
/// <param name="LinuxBridge">The bridge that the pod is on.</param>
/// <param name="Controller">In Open vSwitch's format (<c>tcp:…</c>); null if there is none.</param>
public sealed record LinenRequirement(NetworkName Network, InterfaceName LinuxBridge, ImmutableArray<IpAddress> Vteps, string? Controller)
{
    public override string ToString() => $"{Network} {LinuxBridge} {Controller ?? "-"} {string.Join(',', Vteps)}";

    /// <summary>Parses the stored form; null if the text has been modified and is no longer valid.</summary>
    public static LinenRequirement? Parse(string text) =>
        text.Split(' ') is [var network, var bridge, var controller, var vteps]
        && NetworkName.TryParse(network, null, out var name) && InterfaceName.TryParse(bridge, null, out var link)
        && vteps.Split(',', StringSplitOptions.RemoveEmptyEntries) is var addresses && addresses.All(text => IpAddress.TryParse(text, null, out _))
            ? new LinenRequirement(name, link, [.. addresses.Select(text => IpAddress.Parse(text, null))], controller == "-" ? null : controller)
            : null;
}

/// <summary>
/// Open vSwitch bridges that connect pods on Linux bridges across nodes, as in the Linen plugin: each has a VXLAN port to every other node and forwards by
/// MAC learning.
/// </summary>
/// <remarks>
/// The nodes form a full mesh, so no packet needs to pass from tunnel to tunnel. The tunnels are protected ports, between which Open vSwitch does not
/// forward, so there is no loop and no need for a spanning tree. Lives on the event loop.
/// </remarks>
/// <param name="database">Null while Open vSwitch does not answer.</param>
public sealed class LinenBridges(Func<OpenVSwitchDatabase?> database, string datapathType)
{
    /// <summary>The prefix of an external_ids key that ends in CONTAINER/IFNAME. The value is a <see cref="LinenRequirement"/>.</summary>
    private const string RequirementKey = "fabric.cni.dev/linen/";

    /// <summary>Marks the bridges and ports that this class created.</summary>
    private const string CreatedKey = "fabric.cni.dev/linen-made";

    /// <summary>Records the controller that this class set.</summary>
    private const string ControllerKey = "fabric.cni.dev/linen-controller";

    private static readonly ImmutableSortedDictionary<string, string> s_createdIds = ImmutableSortedDictionary<string, string>.Empty.Add(CreatedKey, "true");

    private readonly SemaphoreSlim _lock = new(1);

    /// <summary>The attachments that currently need the bridges, according to OVSDB.</summary>
    /// <exception cref="SwitchException">Open vSwitch does not answer.</exception>
    public IEnumerable<(string Bridge, AttachmentId Attachment, LinenRequirement Requirement)> ListRequirements() =>
        RequirementsOf(Database().View.Bridges.Values);

    /// <summary>Records the pod's requirements, and creates any missing bridge and ports. Completes when Open vSwitch has applied the change.</summary>
    /// <param name="members">The other nodes of the cluster.</param>
    /// <exception cref="SwitchException">Open vSwitch rejected the change or does not respond.</exception>
    /// <exception cref="NetlinkException">The kernel refused to connect the bridges.</exception>
    public Task AttachAsync(string bridge, AttachmentId attachment, LinenRequirement requirement, ImmutableArray<IpAddress> members,
        CancellationToken cancellationToken) => WithLockAsync($"join bridge {bridge}", async db =>
        {
            if (!HasMaster(bridge) && UplinkPorts.AddressOf(new InterfaceName(bridge)) is { } nodeAddress)
            {
                throw new SwitchException($"join bridge {bridge}",
                    $"{bridge} has the node's own address {nodeAddress}, which would be cut off: name another ovsBridge", isTransient: false);
            }
            // An operator may have created or deleted the bridge a moment ago.
            await db.RefreshAsync(cancellationToken);
            if (!db.View.Bridges.ContainsKey(bridge))
                await db.EnsureBridgeAsync(new BridgeSpec(bridge, datapathType) { FailMode = "standalone", ExternalIds = s_createdIds }, cancellationToken);
            await MutateAsync(db, bridge, OvsdbMutation.SetPairs("external_ids", Pair(RequirementKey + attachment, requirement.ToString())), cancellationToken);
            await EnsureAsync(db, bridge, members, cancellationToken);
        }, cancellationToken);

    /// <summary>Removes the pod's record. With a bridge's last pod, also removes everything that was created for its pods.</summary>
    /// <exception cref="SwitchException">Open vSwitch rejected the change or does not respond.</exception>
    public Task DetachAsync(AttachmentId attachment, CancellationToken cancellationToken) => WithLockAsync($"forget {attachment}", async db =>
    {
        foreach (var row in db.View.Bridges.Values.Where(b => b.ExternalIds.ContainsKey(RequirementKey + attachment)))
        {
            if (RequirementsOf([row]).Any(n => n.Attachment != attachment))
            {
                await MutateAsync(db, row.Name, [DeleteExternalId(RequirementKey + attachment)], cancellationToken);
                continue;
            }
            SetMaster(row.Name, null);
            if (row.ExternalIds.ContainsKey(CreatedKey))
            {
                await db.WaitAppliedAsync(await db.CommitAsync(OpenVSwitchTransactions.RemoveBridge(row), cancellationToken), cancellationToken);
                continue;
            }
            await db.RemovePortsAsync(row.Name, [.. CreatedPorts(db.View, row.Name).Select(p => p.Name)], cancellationToken);
            if (row.ExternalIds.ContainsKey(ControllerKey))
                await SetControllerAsync(db, row.Name, null, cancellationToken);
            // Do this last, so that an interrupted DEL is repeated in full.
            await MutateAsync(db, row.Name, [DeleteExternalId(RequirementKey + attachment)], cancellationToken);
        }
    }, cancellationToken);

    /// <summary>Reconciles every bridge with the current requirements of its pods and the cluster.</summary>
    /// <exception cref="SwitchException">Open vSwitch rejected the change or does not respond.</exception>
    /// <exception cref="NetlinkException">The kernel refused to connect the bridges.</exception>
    public Task RepairAsync(ImmutableArray<IpAddress> members, CancellationToken cancellationToken) => WithLockAsync("repair Linen's bridges", async db =>
    {
        foreach (var bridge in ListRequirements().Select(n => n.Bridge).Distinct().ToArray())
            await EnsureAsync(db, bridge, members, cancellationToken);
    }, cancellationToken);

    /// <summary>
    /// Lets tunnels created by the original Linen plugin coexist with Fabric's. They accept packets with any VNI from their peers, although they only use
    /// VNI 0, so they are restricted to it. They also become protected ports, and spanning tree is disabled because it would block some of them.
    /// </summary>
    public static async Task TakeOverAsync(OpenVSwitchDatabase db, CancellationToken cancellationToken)
    {
        var view = db.View;
        foreach (var bridge in view.Bridges.Values)
        {
            var transaction = OvsdbTransaction.Empty;
            foreach (var port in view.PortsOf(bridge.Name))
            {
                if (!view.Interfaces.TryGetValue(port.Name, out var device) || device.Type != "vxlan"
                    || device.Options.GetValueOrDefault("key") != "flow" || device.Options.GetValueOrDefault("remote_ip") is not { } remote
                    || port.Name != OriginalName(remote))
                    continue;
                transaction = transaction.With(
                    new OvsdbOperation.Update("Interface", [OvsdbCondition.Row(device.Uuid)],
                        OvsdbRow.Empty.With("options", OvsdbValue.TextMap(device.Options.SetItem("key", "0")))),
                    new OvsdbOperation.Update("Port", [OvsdbCondition.Row(port.Uuid)], OvsdbRow.Empty.With("protected", true)));
            }
            if (transaction.Operations.IsEmpty)
                continue;
            await db.WaitAppliedAsync(await db.CommitAsync(transaction.With(DisableSpanningTree(bridge.Uuid)), cancellationToken), cancellationToken);
        }
    }

    private static IEnumerable<(string Bridge, AttachmentId Attachment, LinenRequirement Requirement)> RequirementsOf(IEnumerable<BridgeRow> bridges) =>
        from row in bridges
        from pair in row.ExternalIds
        where pair.Key.StartsWith(RequirementKey, StringComparison.Ordinal)
        let requirement = LinenRequirement.Parse(pair.Value)
        where requirement is not null && AttachmentId.TryParse(pair.Key.AsSpan(RequirementKey.Length), CultureInfo.InvariantCulture, out _)
        select (row.Name, AttachmentId.Parse(pair.Key.AsSpan(RequirementKey.Length), CultureInfo.InvariantCulture), requirement);

    private static IEnumerable<PortRow> CreatedPorts(OpenVSwitchView view, string bridge) =>
        view.PortsOf(bridge).Where(p => p.ExternalIds.ContainsKey(CreatedKey));

    private static async Task EnsureAsync(OpenVSwitchDatabase db, string bridge, ImmutableArray<IpAddress> members, CancellationToken cancellationToken)
    {
        var view = db.View;
        if (!view.Bridges.TryGetValue(bridge, out var row) || RequirementsOf([row]).Select(n => n.Requirement).ToArray() is not { Length: > 0 } requirements)
            return;
        var remotes = requirements.SelectMany(n => n.Vteps).Concat(members).Distinct().Where(ip => !Underlay.IsLocalAddress(ip)).ToImmutableSortedSet();
        var tunnelsByRemote = view.PortsOf(bridge).Where(p => view.Interfaces.GetValueOrDefault(p.Name) is { Type: "vxlan" })
            .ToLookup(p => view.Interfaces[p.Name].Options.GetValueOrDefault("remote_ip", ""));
        var surplus = CreatedPorts(view, bridge).Where(p => !remotes.Any(r => tunnelsByRemote[r.ToString()].Any(t => t.Uuid == p.Uuid))).Select(p => p.Name);
        await db.RemovePortsAsync(bridge, [.. surplus], cancellationToken);
        ImmutableArray<PortSpec> missing = [.. remotes.Where(r => !tunnelsByRemote[r.ToString()].Any()).Select(TunnelTo)];
        if (!missing.IsEmpty)
        {
            // Linen's own bridges run spanning tree. It would block tunnels of the full mesh, and no node relays traffic between tunnels.
            await db.WaitAppliedAsync(await db.CommitAsync(
                OpenVSwitchTransactions.AddPorts(bridge, missing).With(DisableSpanningTree(row.Uuid)), cancellationToken), cancellationToken);
        }
        var controller = requirements.Select(n => n.Controller).FirstOrDefault(c => c is not null);
        if (controller is not null && row.ExternalIds.GetValueOrDefault(ControllerKey) != controller)
            await SetControllerAsync(db, bridge, controller, cancellationToken);
        SetMaster(bridge, requirements[0].LinuxBridge.Value);
    }

    private static PortSpec TunnelTo(IpAddress remote) => new(NameOf(remote))
    {
        Type = "vxlan",
        // Linen's nodes send VNI 0. Fabric's own tunnels use other VNIs, so both can share the UDP port.
        Options = ImmutableSortedDictionary<string, string>.Empty.Add("remote_ip", remote.ToString()).Add("key", "0"),
        IsProtected = true,
        PortExternalIds = s_createdIds,
    };

    private static string OriginalName(string remote) => "vxif" + remote.Replace('.', '_');

    /// <summary>Uses Linen's own name if it fits the 15-character limit of interface names.</summary>
    private static string NameOf(IpAddress remote) => OriginalName(remote.ToString()) is { Length: <= 15 } name && !remote.IsV6
        ? name : "vxif" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(remote.ToString())))[..11];

    private static async Task SetControllerAsync(OpenVSwitchDatabase db, string bridge, string? controller, CancellationToken cancellationToken)
    {
        var transaction = OvsdbTransaction.Empty.AssertNamed("Bridge", bridge);
        var value = OvsdbValue.EmptySet;
        if (controller is not null)
        {
            transaction = transaction.Insert("Controller", OvsdbRow.Empty.With("target", controller), out var row);
            value = OvsdbValue.Of(row);
        }
        OvsdbMutation[] mutations = controller is null
            ? [DeleteExternalId(ControllerKey)]
            : [.. OvsdbMutation.SetPairs("external_ids", Pair(ControllerKey, controller))];
        await db.CommitAsync(transaction.With(
            new OvsdbOperation.Update("Bridge", [OvsdbCondition.Equal("name", bridge)], OvsdbRow.Empty.With("controller", value)),
            new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Equal("name", bridge)], [.. mutations])), cancellationToken);
    }

    private static Task MutateAsync(OpenVSwitchDatabase db, string bridge, IEnumerable<OvsdbMutation> mutations, CancellationToken cancellationToken) =>
        db.CommitAsync(OvsdbTransaction.Empty.AssertNamed("Bridge", bridge).With(
            new OvsdbOperation.Mutate("Bridge", [OvsdbCondition.Equal("name", bridge)], [.. mutations])), cancellationToken);

    private static OvsdbOperation DisableSpanningTree(Guid bridge) =>
        new OvsdbOperation.Update("Bridge", [OvsdbCondition.Row(bridge)], OvsdbRow.Empty.With("stp_enable", false));

    private static OvsdbMutation DeleteExternalId(string key) => new("external_ids", OvsdbMutator.Delete, OvsdbValue.Of(key));

    private static OvsdbValue Pair(string key, string value) => OvsdbValue.TextMap([new(key, value)]);

    private static bool HasMaster(string bridge)
    {
        using var netlink = RouteNetlink.Open();
        return netlink.FindLink(bridge) is { MasterIndex: not 0 };
    }

    /// <summary>Attaches the Open vSwitch bridge to the Linux bridge as a port, or detaches it.</summary>
    private static void SetMaster(string bridge, string? linuxBridge)
    {
        using var netlink = RouteNetlink.Open();
        if (netlink.FindLink(bridge) is not { } port)
            return;
        var master = linuxBridge is null ? 0 : netlink.FindLink(linuxBridge) is { Kind: "bridge" } found ? found.Index : -1;
        // Leave the interface up when detaching it: the bridge's creator may still need it.
        if (master >= 0 && (port.MasterIndex != master || master > 0 && !port.IsUp))
            netlink.ChangeLink(port.Index, new LinkChange { MasterIndex = master, Up = master > 0 ? true : null });
    }

    private OpenVSwitchDatabase Database() =>
        database() ?? throw new SwitchException("use Linen's bridges", "Open vSwitch does not answer", isTransient: true);

    private async Task WithLockAsync(string operation, Func<OpenVSwitchDatabase, Task> work, CancellationToken cancellationToken)
    {
        await _lock.WaitAsync(cancellationToken);
        try
        {
            await work(Database());
        }
        catch (OvsdbException e)
        {
            throw new SwitchException(operation, e.Message, e.IsTransient || e.IsOutcomeUnknown, e);
        }
        finally
        {
            _lock.Release();
        }
    }
}
