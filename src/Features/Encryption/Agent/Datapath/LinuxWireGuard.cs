using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <inheritdoc cref="IWireGuard"/>
public sealed class LinuxWireGuard(WireGuardSettings settings, Sysctl sysctl, TimeProvider time) : IWireGuard, IDisposable
{
    private readonly EncryptionTable _table = new(settings);

    public Task<OwnKey> CreateKeyAsync(int generation, CancellationToken cancellationToken) => KernelCall.RunAsync("create a WireGuard key", () =>
    {
        using var host = RouteNetlink.Open();
        using var devices = new WireGuardDevices(host, settings, sysctl);
        var secret = RandomNumberGenerator.GetBytes(PublicKey.Bytes);
        return new OwnKey(new WireGuardKey(generation, devices.InstallKey(generation, secret)), [.. secret], time.GetUtcNow());
    }, cancellationToken);

    public Task<WireGuardStatus> ReadAsync(CancellationToken cancellationToken) => KernelCall.RunAsync("read the WireGuard devices", () =>
    {
        using var host = RouteNetlink.Open();
        using var devices = new WireGuardDevices(host, settings, sysctl);
        var (keys, sessions, links) = devices.Read();
        var (routed, hasBlackholes) = new WireGuardRoutes(host, settings).Read(links);
        var listing = _table.Read();
        return new WireGuardStatus(keys, sessions, routed, HasStrictRules: PlaintextFilter.IsStrict(listing), HasStrictRoutes: hasBlackholes)
        {
            GuardedVteps = PlaintextFilter.ParseGuarded(listing),
            PlaintextDrops = PlaintextFilter.ParseCounters(listing),
            Firewall = FirewallCounters.Parse(settings, listing),
        };
    }, cancellationToken);

    public Task<ImmutableArray<string>> ApplyAsync(WireGuardSetup setup, CancellationToken cancellationToken) =>
        KernelCall.RunAsync("configure WireGuard", () => Apply(setup), cancellationToken);

    public void Dispose() => _table.Dispose();

    /// <summary>Adds new devices and peers, then moves the routes, and then removes the old ones, so that no packet is lost.</summary>
    private ImmutableArray<string> Apply(WireGuardSetup setup)
    {
        using var host = RouteNetlink.Open();
        using var devices = new WireGuardDevices(host, settings, sysctl);
        var changes = new List<string>();
        // A peer's plaintext filter is added after its route, and removed before its route.
        ImmutableHashSet<IpAddress> encrypted = [.. setup.Sessions.Where(session => session.IsActive).SelectMany(session => session.Vteps)];
        var stillGuarded = encrypted.Intersect(_table.GuardedVteps ?? PlaintextFilter.ParseGuarded(_table.Read()));
        var isTableChanged = setup.IsEmpty ? _table.Delete() : _table.Write(setup, stillGuarded);
        var (links, failure) = (new Dictionary<int, int>(), (ExceptionDispatchInfo?)null);
        var sessions = setup.Sessions.ToLookup(session => session.Device);
        foreach (var (key, device) in setup.Keys.SelectMany(key => WireGuardLayout.DevicesOf(key.Key.Generation), (key, device) => (key, device)))
        {
            try
            {
                links[device] = devices.Configure(device, key, sessions[device], changes);
            }
            catch (Exception e) when (e is KernelException or Linux.Netlink.NetlinkException or SystemCallException)
            {
                failure ??= ExceptionDispatchInfo.Capture(e);
            }
        }
        new WireGuardRoutes(host, settings).Write(setup, links, changes);
        var guarded = stillGuarded.Union(
            setup.Sessions.Where(session => session.IsActive && links.ContainsKey(session.Device)).SelectMany(session => session.Vteps));
        if (guarded.Count > stillGuarded.Count && _table.Write(setup, guarded) || isTableChanged)
            changes.Add($"nft table {EncryptionTable.Name} {(setup.IsEmpty ? "removed" : "changed")}");
        devices.RemoveStale(links.Keys, changes);
        failure?.Throw();
        return [.. changes];
    }
}
