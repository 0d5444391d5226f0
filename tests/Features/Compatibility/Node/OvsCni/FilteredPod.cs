using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Compatibility.Agent;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Policy;

namespace Fabric.Node.Tests.OvsCni;

/// <summary>A pod behind a filter bridge, and another host on the same user-managed bridge. The pod has the addresses that end in 1.</summary>
internal sealed class FilteredPod : IDisposable
{
    public const string Address = "192.0.2.1", AddressV6 = "2001:db8::1", OtherAddress = "192.0.2.2", OtherAddressV6 = "2001:db8::2";

    private const string Bridge = "br1";

    private static readonly InterfaceName s_device = new("pod0"), s_interface = new("net1");

    private readonly ScratchOvs _ovs = ScratchOvs.Start();
    private readonly FilterBridge _filter = new(s_device);

    private FilteredPod()
    {
        _ovs.AddBridge(Bridge, "standalone");
        foreach (var (network, device, host) in new[] { (Pod, s_device.Value, 1), (Other, "other0", 2) })
        {
            _ovs.Namespace.Ip("link", "add", device, "up", "type", "veth", "peer", "name", "net1", "netns", network.Name);
            _ovs.Datapath.PrepareSender(network, "net1");
            network.Run(["ip", "-batch", "-"], null,
                $"address add 192.0.2.{host}/24 dev net1\naddress add 2001:db8::{host}/64 dev net1 nodad\nlink set net1 up\n");
        }
        _ovs.Vsctl("add-port", Bridge, "other0");
    }

    public LabNamespace Pod { get; } = LabNamespace.Create("pod", ipv6: true);

    public LabNamespace Other { get; } = LabNamespace.Create("other", ipv6: true);

    /// <summary>The filter bridge has no flows yet.</summary>
    public static async Task<FilteredPod> StartAsync()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        var pod = new FilteredPod();
        await using var database = await OpenVSwitchDatabase.ConnectAsync(pod._ovs.Endpoint, TimeProvider.System, null, default);
        var comparison = new UserPortComparison(database.View, new NodeName("node-a"));
        var port = new UserBridgePort("", Bridge, IsUserspace: false, "trunk", null, [], null, "", null, "", 3000);
        comparison.Compare(new DesiredUserPort(s_device, AttachmentId.Parse("c1/net1", null), "", port, () => "{}") { IsFiltered = true });
        await database.WaitAppliedAsync(await database.CommitAsync(comparison.Transaction), default).WaitAsync(LabWait.DefaultDeadline);
        return pod;
    }

    /// <summary>Installs the flows, and checks that Open vSwitch reports them as they were sent: the agent would otherwise replace them forever.</summary>
    /// <param name="readsSockets">False for a virtual machine, whose sockets the agent does not see.</param>
    public async Task ApplyAsync(PodPolicies policies, ImmutableArray<PolicyRule> rules, bool readsSockets = false)
    {
        var sets = ImmutableDictionary<string, ImmutableSortedSet<PolicyPeer>>.Empty
            .Add("other", Set("192.0.2.2/32", "192.0.2.0/24", "2001:db8::2/128"))
            .Add("far", Set("198.51.100.0/24", "2001:db8:1::/48"))
            .Add("all but other", Set("0.0.0.0/0", "except 192.0.2.2/32", "::/0", "except 2001:db8::/64"))
            .Add("all but far", Set("0.0.0.0/0", "except 198.51.100.0/24", "::/0", "except 2001:db8::3/128"))
            .Add("everywhere", Set("0.0.0.0/0"))
            .Add("with a port", Set("192.0.2.2/32 tcp/70", "2001:db8::2/128 tcp/70"));
        var filter = new PortFilter(policies, rules, sets, IsMirrorOutput: false);
        using var pod = NetworkNamespace.Open(Pod.NetnsPath);
        var connections = readsSockets ? PodConnection.Read(pod, s_interface) : [];
        await using var openFlow = await OpenFlowConnection.ConnectAsync($"unix:{_ovs.ManagementSocket(_filter.Name)}", TimeProvider.System, null, default);
        Assert.True(await ApplyOnceAsync());
        Assert.False(await ApplyOnceAsync());
        _ovs.Appctl("revalidator/purge");

        Task<bool> ApplyOnceAsync() =>
            new FilterConnection(openFlow, Guid.Empty, FilterLayout.FirstZone, connections, TimeProvider.System).ApplyAsync(filter, default);
    }

    public void LoseConntrack() => _ovs.Ofctl("ct-flush-zone", _filter.Name, $"{FilterLayout.FirstZone}");

    /// <summary>Sends a broadcast frame with an IPv4 UDP datagram from the pod's side.</summary>
    /// <param name="vlans">Its 802.1Q tags.</param>
    public void SendFromPod(string source, string destination, ReadOnlySpan<byte> data, params ushort[] vlans)
    {
        var (from, to) = (IPEndPoint.Parse(source), IPEndPoint.Parse(destination));
        byte[] header = [0x45, 0, .. Word(28 + data.Length), 0, 0, 0, 0, 64, 17, 0, 0, .. from.Address.GetAddressBytes(), .. to.Address.GetAddressBytes()];
        var sum = header.Chunk(2).Sum(word => BinaryPrimitives.ReadUInt16BigEndian(word));
        Word(~(sum + (sum >> 16))).CopyTo(header, 10);
        byte[] frame =
        [
            0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 2, 0, 0, 0, 0, 9, .. vlans.SelectMany(vlan => (byte[])[0x81, 0, .. Word(vlan)]), 8, 0,
            .. header, .. Word(from.Port), .. Word(to.Port), .. Word(8 + data.Length), 0, 0, .. data,
        ];
        _ovs.Ofctl("packet-out", _filter.Name, $"in_port={FilterSide.Pod.Port} packet={Convert.ToHexString(frame)} actions=table");

        static byte[] Word(int value) => [(byte)(value >> 8), (byte)value];
    }

    public static Socket Open(LabNamespace network, string address, ProtocolType protocol)
    {
        using var entered = NetworkNamespace.Open(network.NetnsPath);
        var type = protocol == ProtocolType.Tcp ? SocketType.Stream : SocketType.Dgram;
        return entered.Run(() => new Socket(IPAddress.Parse(address).AddressFamily, type, protocol));
    }

    public void Dispose()
    {
        Pod.Dispose();
        Other.Dispose();
        _ovs.Dispose();
    }

    private static ImmutableSortedSet<PolicyPeer> Set(params string[] peers) => [.. peers.Select(p => PolicyPeer.Parse(p))];
}
