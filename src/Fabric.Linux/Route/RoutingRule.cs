using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>Any program's routing rule, as <c>ip rule</c> lists it.</summary>
/// <param name="Table">The table that it looks up; 0 if it has another action.</param>
public sealed record RoutingRule(AddressFamily Family, uint Priority, uint Table)
{
    /// <summary>RT_TABLE_LOCAL, which has the routes to the host's own addresses.</summary>
    public const uint LocalTable = 255;

    public RuleAction Action { get; init; } = RuleAction.Lookup;

    /// <summary>Null matches any source.</summary>
    public IPNetwork? Source { get; init; }

    /// <summary>Null matches any destination.</summary>
    public IPNetwork? Destination { get; init; }

    /// <summary>Null matches any device.</summary>
    public string? InputDevice { get; init; }

    public uint Mark { get; init; }

    /// <summary>0 if the rule matches any mark.</summary>
    public uint Mask { get; init; }

    /// <summary>The rule's origin (RTPROT_*); 0 if unspecified.</summary>
    public byte Protocol { get; init; }

    /// <summary>Whether it is inverted, or has a selector or suppressor that this type lacks, such as a port range.</summary>
    public bool HasOtherSelectors { get; init; }

    /// <summary>Whether it applies to every packet of its family.</summary>
    public bool MatchesAll => this is { Source: null, Destination: null, InputDevice: null, Mask: 0, HasOtherSelectors: false };

    /// <summary>The rule in the format of <c>ip rule</c>.</summary>
    public override string ToString()
    {
        var table = Table switch { LocalTable => "local", Route.MainTable => "main", _ => $"{Table}" };
        string?[] words =
        [
            $"{Priority}: from {Source?.ToString() ?? "all"}", Destination is null ? null : $"to {Destination}",
            Mask == 0 ? null : $"fwmark 0x{Mark:x}/0x{Mask:x}", InputDevice is null ? null : $"iif {InputDevice}", HasOtherSelectors ? "…" : null,
            Action == RuleAction.Lookup ? $"lookup {table}" : Action.ToString().ToLowerInvariant(),
        ];
        return string.Join(' ', words.OfType<string>());
    }
}

/// <summary>What a routing rule does (FR_ACT_*, linux/fib_rules.h).</summary>
public enum RuleAction : byte
{
    Lookup = 1,
    Goto = 2,
    Nop = 3,
    Blackhole = 6,
    Unreachable = 7,
    Prohibit = 8,
}

/// <summary>Reads and changes <see cref="RoutingRule"/>s (FRA_*, linux/fib_rules.h).</summary>
public static class RoutingRules
{
    private const ushort Destination = 1, Source = 2, InputDevice = 3, GotoTarget = 4, Priority = 6, Mark = 10, SuppressGroup = 13, SuppressLength = 14;
    private const ushort Table = 15, Mask = 16, Padding = 18, Protocol = 21;
    private const uint InvertFlag = 2;

    /// <summary>Lists all rules of IPv4 and IPv6, in the order in which the kernel tries them.</summary>
    public static IReadOnlyList<RoutingRule> ListAllRules(this RouteNetlink host)
    {
        ArgumentNullException.ThrowIfNull(host);
        return RuleMessage.List(host.Socket, Parse);
    }

    /// <exception cref="ArgumentException">The rule has <see cref="RoutingRule.HasOtherSelectors"/>.</exception>
    public static void AddRule(this RouteNetlink host, RoutingRule rule) =>
        Send(host, RuleMessage.New, NetlinkBatch.Create | NetlinkBatch.Exclusive, "add", rule);

    /// <summary>Deletes the first rule that has these properties, if there is one.</summary>
    /// <inheritdoc cref="AddRule"/>
    public static void DeleteRule(this RouteNetlink host, RoutingRule rule) => Send(host, RuleMessage.Delete, 0, "delete", rule);

    private static void Send(RouteNetlink host, ushort type, ushort flags, string verb, RoutingRule rule)
    {
        if (rule.HasOtherSelectors)
            throw new ArgumentException($"the rule {rule} is not fully known", nameof(rule));
        var batch = new NetlinkBatch();
        var writer = batch.Add(type, flags, $"{verb} routing rule {rule}", isIgnorable: e => type == RuleMessage.Delete && e.IsNotFound);
        writer.Put(new RouteMessage.Header
        {
            Family = (byte)(rule.Family == AddressFamily.InterNetworkV6 ? Libc.AfInet6 : Libc.AfInet), Type = (byte)rule.Action,
            SourceLength = (byte)(rule.Source?.PrefixLength ?? 0), DestinationLength = (byte)(rule.Destination?.PrefixLength ?? 0),
        });
        writer.U32(Priority, rule.Priority);
        writer.U32(Table, rule.Table);
        writer.U8(Protocol, rule.Protocol);
        if (rule.Source is { } source)
            writer.Address(Source, source.BaseAddress);
        if (rule.Destination is { } destination)
            writer.Address(Destination, destination.BaseAddress);
        if (rule.InputDevice is { } device)
            writer.Text(InputDevice, device);
        if (rule.Mask != 0)
        {
            writer.U32(Mark, rule.Mark);
            writer.U32(Mask, rule.Mask);
        }
        host.Execute(batch);
    }

    private static RoutingRule? Parse(ReadOnlySpan<byte> body)
    {
        if (body.Length < RouteMessage.HeaderLength || body[0] is not (Libc.AfInet or Libc.AfInet6))
            return null;
        var header = MemoryMarshal.Read<RouteMessage.Header>(body);
        var rule = new RoutingRule(header.Family == Libc.AfInet ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6, 0, header.Table)
        {
            Action = (RuleAction)header.Type, HasOtherSelectors = header.Tos != 0 || (header.Flags & InvertFlag) != 0,
        };
        var attributes = NetlinkAttributes.AfterHeader(body, RouteMessage.HeaderLength);
        while (attributes.Next())
        {
            rule = attributes.Type switch
            {
                Priority => rule with { Priority = attributes.U32() },
                Table => rule with { Table = attributes.U32() },
                Source when attributes.Address() is { } address => rule with { Source = RouteMessage.IPNetworkOf(address, header.SourceLength) },
                Destination when attributes.Address() is { } address => rule with { Destination = RouteMessage.IPNetworkOf(address, header.DestinationLength) },
                InputDevice => rule with { InputDevice = attributes.Text() },
                Mark => rule with { Mark = attributes.U32() },
                Mask => rule with { Mask = attributes.U32() },
                Protocol when attributes.Value is [var protocol] => rule with { Protocol = protocol },
                // The kernel reports an unused suppressor as -1.
                SuppressGroup or SuppressLength when attributes.U32() == uint.MaxValue => rule,
                GotoTarget or Padding => rule,
                _ => rule with { HasOtherSelectors = true },
            };
        }
        return rule;
    }
}
