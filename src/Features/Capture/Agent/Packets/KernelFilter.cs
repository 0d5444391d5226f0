using Fabric.Linux.Sockets;
using Fabric.Messages;

namespace Fabric.Capture.Agent;

/// <summary>Compiles a classic BPF program that rejects unrelated TCP, UDP and SCTP packets, so that they can't crowd out the wanted ones.</summary>
/// <remarks>It passes everything that <see cref="PacketFilter"/> selects, and some more.</remarks>
internal sealed class KernelFilter
{
    /// <summary>Longer lists are only compared in the agent. The program must fit twice into optmem_max, which is 20 KiB on older kernels.</summary>
    private const int MaxValues = 32;

    // linux/bpf_common.h
    private const ushort LoadWord = 0x20, LoadHalf = 0x28, LoadByte = 0x30, LoadHalfAtX = 0x48, LoadX = 0x01, LoadXFromIpHeaderLength = 0xB1;
    private const ushort ShiftRight = 0x74, Jump = 0x05, JumpIfEqual = 0x15, JumpIfAnyBit = 0x45, Return = 0x06;

    private readonly PacketFilter _filter;
    private readonly uint _ip;
    private readonly List<BpfInstruction> _program = [];
    private readonly List<int> _accept = [];

    private KernelFilter(PacketFilter filter, bool hasEthernetHeader) => (_filter, _ip) = (filter, hasEthernetHeader ? PacketHeaders.EthernetBytes : 0u);

    public static BpfInstruction[] RejectAll => [new(Return, 0, 0, 0)];

    /// <param name="keptBytes">How much of a frame the kernel copies.</param>
    public static BpfInstruction[] Compile(PacketFilter filter, bool hasEthernetHeader, int keptBytes)
    {
        var compiler = new KernelFilter(filter, hasEthernetHeader);
        compiler.AddFamilies();
        compiler.Place(compiler._accept);
        compiler.Add(Return, (uint)keptBytes);
        return [.. compiler._program];
    }

    private void AddFamilies()
    {
        List<int> v4 = [], v6 = [];
        if (_ip == 0)
        {
            Add(LoadByte, 0);
            Add(ShiftRight, 4);
        }
        else
        {
            Add(LoadHalf, _ip - 2);
        }
        JumpIf(JumpIfEqual, _ip == 0 ? 4u : PacketHeaders.Ipv4, v4);
        JumpIf(JumpIfEqual, _ip == 0 ? 6u : PacketHeaders.Ipv6, v6);
        JumpTo(_accept);

        Place(v4);
        Add(LoadHalf, _ip + 6);
        JumpIf(JumpIfAnyBit, 0x1FFF, _accept);
        Add(LoadXFromIpHeaderLength, _ip);
        AddTransport(protocolAt: _ip + 9, sourceAt: _ip + 12, destinationAt: _ip + 16, isV6: false);

        Place(v6);
        Add(LoadX, 40);
        // Only the last four bytes of the addresses are compared.
        AddTransport(protocolAt: _ip + 6, sourceAt: _ip + 20, destinationAt: _ip + 36, isV6: true);
    }

    /// <summary>The register X has the length of the IP header.</summary>
    private void AddTransport(uint protocolAt, uint sourceAt, uint destinationAt, bool isV6)
    {
        List<int> hasPorts = [];
        Add(LoadByte, protocolAt);
        foreach (var protocol in (byte[])[PortRange.Tcp, PortRange.Udp, PortRange.Sctp])
            JumpIf(JumpIfEqual, protocol, hasPorts);
        // ICMP errors, GRE and packets with extension headers need a closer look.
        JumpTo(_accept);

        Place(hasPorts);
        if (_filter.Overlay is { Kind: not OverlayKind.Gre } overlay)
        {
            Add(LoadHalfAtX, _ip + 2);
            JumpIf(JumpIfEqual, (uint)overlay.Port, _accept);
        }
        if (_filter.Protocol is { } wanted)
            Require(LoadByte, [protocolAt], [(uint)wanted]);
        if (_filter.Peers is { } peers)
            Require(LoadWord, [sourceAt, destinationAt], [.. peers.Where(peer => peer.IsV6 == isV6).Select(peer => (uint)peer.Bits)]);
        if (_filter.Ports.Count > 0)
            Require(LoadHalfAtX, [_ip, _ip + 2], [.. _filter.Ports.Select(port => (uint)port)]);
        JumpTo(_accept);
    }

    /// <summary>Rejects the packet unless one of the fields has one of the values.</summary>
    private void Require(ushort load, uint[] offsets, uint[] values)
    {
        if (values.Length > MaxValues)
            return;
        List<int> found = [];
        foreach (var offset in offsets)
        {
            Add(load, offset);
            foreach (var value in values)
                JumpIf(JumpIfEqual, value, found);
        }
        Add(Return, 0);
        Place(found);
    }

    private void Add(ushort code, uint operand) => _program.Add(new BpfInstruction(code, 0, 0, operand));

    /// <summary>A conditional jump reaches only 255 instructions, so it skips an unconditional one.</summary>
    private void JumpIf(ushort condition, uint operand, List<int> label)
    {
        _program.Add(new BpfInstruction(condition, 0, 1, operand));
        JumpTo(label);
    }

    /// <param name="label">The positions of the jumps to one place.</param>
    private void JumpTo(List<int> label)
    {
        label.Add(_program.Count);
        Add(Jump, 0);
    }

    private void Place(List<int> label)
    {
        foreach (var jump in label)
            _program[jump] = _program[jump] with { Operand = (uint)(_program.Count - jump - 1) };
    }
}
