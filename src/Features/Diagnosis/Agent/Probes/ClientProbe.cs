using System.Collections.Immutable;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Runs all experiments for one client side by side, and ends them at one deadline.</summary>
internal sealed class ClientProbe(ProbeSockets sockets, LocalNetwork network, FirewallTracer tracer)
{
    private const int MaxResolvedTargets = 4;

    /// <summary>A SYN is sent three times within the whole. The rest of the command's 5 s is for the diagnosis.</summary>
    private static readonly TimeSpan s_duration = TimeSpan.FromSeconds(2.8), s_lookupTime = TimeSpan.FromSeconds(1.2), s_watchTime = TimeSpan.FromSeconds(2);

    private ProbeRequest Request => sockets.Request;

    /// <param name="pod">The client's Pod; null if it has none.</param>
    public async Task<ProbeReport> RunAsync(PodRecord? pod, CancellationToken aborted)
    {
        using var deadline = Limit(s_duration, aborted);
        using var lookupDeadline = Limit(s_lookupTime, aborted);
        var lookups = new DnsProbe(sockets).RunAsync(pod, lookupDeadline.Token);
        var targets = sockets.Targets = Request.Targets.IsEmpty ? TargetsOf(await lookups) : Request.Targets;
        if (targets is not [var dialled, ..])
            return new ProbeReport(Request.Source, await lookups, [], [], null, null, [], []);

        var link = FindLink(dialled.Address);
        using var watch = new ConnectionWatch(sockets, link, dialled.Port, deadline.Token);
        TracedServer[] servers = [.. targets.Select(target => new TracedServer(target.Address.ToIPAddress(), PortRange.Tcp, target.Port))];
        var traces = new[] { network, LocalNetwork.Host }.DistinctBy(place => place.Sandbox).Where(_ => Request.IsTcp)
            .Select(place => tracer.TraceAsync(place, servers, s_watchTime, null, aborted)).ToList();
        var handshakes = new HandshakeProbe(sockets, watch);
        var connections = targets.Where(_ => Request.IsTcp).Select(target => handshakes.ConnectAsync(target, deadline.Token)).ToList();
        var hops = Request is { IsTcp: true, TracesRoute: true } ? handshakes.TraceAsync(dialled, deadline.Token)
            : Task.FromResult<ImmutableArray<HopProbe>>([]);
        // A Service's address answers no pings.
        var mtu = new MtuSearch(sockets, watch).RunAsync(targets[^1].Address, link?.MtuBytes, deadline.Token);
        var tls = connections is [var first, ..] ? TryTlsAsync(first, watch, deadline.Token) : Task.FromResult<TlsProbe?>(null);
        await Task.WhenAll([.. connections, .. traces, hops, mtu, tls, lookups, Request.IsTcp ? watch.Done : Task.CompletedTask]);
        await deadline.CancelAsync();
        await watch.Done;
        return new ProbeReport(Request.Source, await lookups, [.. await Task.WhenAll(connections)], await hops, await mtu, await tls, watch.Observed,
            [.. (await Task.WhenAll(traces)).SelectMany(drops => drops)]);
    }

    private static CancellationTokenSource Limit(TimeSpan duration, CancellationToken aborted)
    {
        var deadline = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        deadline.CancelAfter(duration);
        return deadline;
    }

    /// <summary>A server that speaks no TLS gets a handshake only if the client's own connections suggest a mix-up.</summary>
    private static bool SuggestsTls(ObservedConnection seen) => seen.Request.Class == PayloadClass.Tls
        || seen.Request.Class == PayloadClass.Http && seen.Reply is { Class: PayloadClass.None or PayloadClass.TlsAlert } or { Code: "400" };

    private ImmutableArray<ProbeEndpoint> TargetsOf(ImmutableArray<LookupProbe> lookups) =>
    [
        .. (lookups.FirstOrDefault(lookup => !lookup.Addresses.IsEmpty)?.Addresses ?? []).Where(address => address.IsV6 == Request.Source.IsV6)
            .Take(MaxResolvedTargets).Select(address => new ProbeEndpoint(address, Request.Port)),
    ];

    private Link? FindLink(IpAddress target)
    {
        using var netlink = RouteNetlink.OpenIn(sockets.Namespace);
        var address = target.ToIPAddress();
        return netlink.FindRouteEntry(address) is not null && netlink.FindRoute(address) is { } route ? netlink.FindLink(route.LinkIndex) : null;
    }

    private async Task<TlsProbe?> TryTlsAsync(Task<ConnectProbe> connecting, ConnectionWatch watch, CancellationToken deadline)
    {
        if (await connecting is not { Outcome: ProbeOutcome.Answered } connection)
            return null;
        if (!Request.ExpectsTls)
            await Task.WhenAny(watch.FirstEnd, Task.Delay(s_watchTime, sockets.Time, deadline));
        return Request.ExpectsTls || watch.Observed.Any(SuggestsTls)
            ? await TlsHandshake.RunAsync(sockets, new ProbeEndpoint(connection.Address, connection.Port), deadline)
            : null;
    }
}
