using System.Buffers.Binary;
using System.Net.Sockets;
using Fabric.Linux.Netlink;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Microsoft.Extensions.Logging;

namespace Fabric.Services.Agent;

/// <summary>
/// Detects kube-proxy's rules on a node whose Services the bridge serves. kube-proxy updates them while it runs, and leaves them behind when it stops.
/// </summary>
/// <param name="find">As <see cref="FindCleanupCommands"/>; called on any thread.</param>
internal sealed class KubeProxyRules(Func<string?> find, TimeProvider time, ILogger<KubeProxyRules> log)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMinutes(1);

    private static readonly string[] s_families = ["ip", "ip6"];

    private const string NatChain = "KUBE-SERVICES";

    private const string RulesFound = "rules of kube-proxy are on this node, and keep translating the node's connections to ClusterIPs even after "
        + "kube-proxy has stopped and the endpoints are gone; without kube-proxy, remove them: ";

    // Why the last check failed.
    private string? _checkError;

    /// <summary>Describes the rules found, their effect, and how to remove them; null if there are none.</summary>
    public string? Fault { get; private set; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                Report(await Task.Run(find, cancellationToken));
                _checkError = null;
            }
            catch (Exception e) when (e is NftablesException or NetlinkException or SocketException or IOException)
            {
                if (e.Message != _checkError)
                    log.LogWarning("this node can't be checked for kube-proxy's rules: {Reason}", e.Message);
                _checkError = e.Message;
            }
            await Task.Delay(PollInterval, time, cancellationToken);
        }
    }

    /// <summary>The commands that remove kube-proxy's rules, of any proxy mode, from this network namespace; null if there are none.</summary>
    public static string? FindCleanupCommands()
    {
        var commands = new List<string>();
        using (var nftables = Nftables.Open())
        {
            var tables = nftables.Run("list tables");
            commands.AddRange(s_families.Where(family => tables.Contains($"table {family} kube-proxy\n", StringComparison.Ordinal))
                .Select(family => $"nft delete table {family} kube-proxy"));
            // iptables-nft keeps its rules in tables of these names.
            if (s_families.Any(family => tables.Contains($"table {family} nat\n", StringComparison.Ordinal)
                && nftables.Run($"list chains {family}").Contains($"chain {NatChain} ", StringComparison.Ordinal)))
                commands.Add(IptablesCleanup("nft"));
        }
        if (s_families.Any(IsInLegacyTables))
            commands.Add(IptablesCleanup("legacy"));
        using (var netlink = RouteNetlink.Open())
        {
            if (netlink.FindLink("kube-ipvs0") is not null)
                commands.Add("ipvsadm --clear; ip link delete kube-ipvs0");
        }
        return commands.Count == 0 ? null : string.Join("; ", commands);
    }

    private static string IptablesCleanup(string variant) => string.Join("; ",
        new[] { "iptables", "ip6tables" }.Select(tool => $"{tool}-{variant}-save | grep -v KUBE- | {tool}-{variant}-restore"));

    /// <summary>Reads the nat table as iptables-legacy does, but only if it exists: a query would make the kernel load it.</summary>
    private static bool IsInLegacyTables(string family)
    {
        var names = $"/proc/thread-self/net/{family}_tables_names";
        var (addressFamily, level) = family == "ip" ? (AddressFamily.InterNetwork, 0) : (AddressFamily.InterNetworkV6, 41);
        const int getInfo = 64, getEntries = 65, nameLength = 32, sizeAt = 80, infoLength = 84, headerLength = 40;
        if (!File.Exists(names) || !File.ReadLines(names).Contains("nat"))
            return false;
        using var socket = new Socket(addressFamily, SocketType.Raw, ProtocolType.Raw);
        var info = new byte[infoLength];
        "nat"u8.CopyTo(info);
        socket.GetRawSocketOption(level, getInfo, info);
        var size = BinaryPrimitives.ReadInt32LittleEndian(info.AsSpan(sizeAt));
        var entries = new byte[headerLength + size];
        "nat"u8.CopyTo(entries);
        BinaryPrimitives.WriteInt32LittleEndian(entries.AsSpan(nameLength), size);
        socket.GetRawSocketOption(level, getEntries, entries);
        return entries.AsSpan().IndexOf("KUBE-SERVICES"u8) >= 0;
    }

    private void Report(string? commands)
    {
        var fault = commands is null ? null : RulesFound + commands;
        if (fault is not null && fault != Fault)
            log.LogWarning(RulesFound + "{Commands}", commands);
        else if (fault is null && Fault is not null)
            log.LogInformation("kube-proxy's rules have been removed from this node");
        Fault = fault;
    }
}
