using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Overlay packets that were not made by a member's own Open vSwitch reach no pod.</summary>
[Collection(nameof(DualStackLab))]
public sealed class OverlayGuardTests(DualStackLab lab)
{
    private const int Vni = 1;

    private const int OverlayPort = 4789;

    private const int InnerPort = 7000;

    private const int HostPort = 7001;

    [SkippableFact]
    public Task A_pods_packet_to_a_vteps_overlay_port_drops() => WithVictimAsync(async (sender, victim) =>
    {
        foreach (var to in lab.Nodes)
            await SendAsync(sender.Namespace, to, Forged(sender.Address, victim.Address));
    }, reaches: false);

    [SkippableFact]
    public Task A_packet_from_an_unknown_vtep_drops() => WithVictimAsync((sender, victim) =>
    {
        ServiceLab.MakeOutside(lab.Underlay);
        return SendAsync(lab.Underlay.Namespace, lab.Second, Forged(sender.Address, victim.Address));
    }, reaches: false);

    [SkippableFact]
    public Task A_members_packet_with_an_inner_source_outside_its_block_drops() => WithVictimAsync(async (sender, victim) =>
    {
        await SendAsync(lab.First.Namespace, lab.Second, Forged("10.244.99.9", victim.Address));
        await SendAsync(lab.First.Namespace, lab.Second, Forged("192.0.2.1", victim.Address));
    }, reaches: false);

    [SkippableFact]
    public Task A_members_packet_of_another_network_drops() => WithVictimAsync((sender, victim) => SendAsync(
        lab.First.Namespace, lab.Second, ForgedPackets.Vxlan(Vni + 1, sender.Address, victim.Address, InnerPort, "forged")), reaches: false);

    /// <summary>The same packet from where it may come: else the tests above would prove nothing.</summary>
    [SkippableFact]
    public Task A_members_packet_with_an_inner_source_of_its_block_passes() => WithVictimAsync((sender, victim) =>
        SendAsync(lab.First.Namespace, lab.Second, Forged(sender.Address, victim.Address)), reaches: true);

    private static byte[] Forged(string source, string destination) =>
        ForgedPackets.Vxlan(Vni, source, destination, InnerPort, "forged");

    /// <summary>
    /// Sends a packet to a node's overlay port. It has reached that node, if it ever will, when this returns: a datagram that took
    /// the same way after it is there. Open vSwitch takes packets of different ports in any order.
    /// </summary>
    private static async Task SendAsync(LabNamespace from, EndToEndNode to, byte[] packet)
    {
        var vtep = to.Lab.Address.ToString();
        using var host = new DatagramInbox(to.Namespace, HostPort);
        LabTraffic.Send(from, packet, vtep, OverlayPort);
        LabTraffic.Send(from, "passed"u8.ToArray(), vtep, HostPort);
        await host.ReadUntilAsync("passed");
    }

    private Task WithVictimAsync(Func<Pod, Pod, Task> attack, bool reaches) => lab.TestAsync(async () =>
    {
        using var sender = await lab.First.AddPodAsync();
        using var victim = await lab.Second.AddPodAsync();
        LabWait.Until(() => sender.Pings(victim.Address), "the pods reach each other");
        using var inbox = new DatagramInbox(victim.Namespace, InnerPort);
        await attack(sender, victim);
        LabTraffic.Send(sender.Namespace, "genuine"u8.ToArray(), victim.Address, InnerPort);
        var before = await inbox.ReadUntilAsync("genuine");
        Assert.Equal(reaches ? ["forged"] : [], before);
    });
}
