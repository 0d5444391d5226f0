using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using ARSoft.Tools.Net;
using ARSoft.Tools.Net.Dns;
using Fabric.Datapath.Pipeline;
using Fabric.DomainNames;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Looks a name up as a pod does: with its search list, at each of its resolvers, and at each pod behind them.</summary>
/// <remarks>The agent can't read a container's resolv.conf, so it derives the file from the Pod's spec as the kubelet does.</remarks>
internal sealed class DnsProbe(ProbeSockets sockets)
{
    private const int MaxSearches = 8, ClusterNdots = 5, MaxDatagramBytes = 4096;
    private const string DefaultDomain = "cluster.local";

    private static readonly TimeSpan s_retryTime = TimeSpan.FromMilliseconds(500), s_domainTime = TimeSpan.FromMilliseconds(200);

    /// <summary>The full names in the order in which a stub resolver tries them (resolv.conf(5)).</summary>
    public static List<string> Candidates(string name, IEnumerable<string> searches, int ndots)
    {
        var qualified = searches.Distinct().Take(MaxSearches).Select(domain => $"{name}.{domain.TrimEnd('.')}");
        return name.EndsWith('.') ? [name.TrimEnd('.')] : name.Count('.') >= ndots ? [name, .. qualified] : [.. qualified, name];
    }

    public async Task<ImmutableArray<LookupProbe>> RunAsync(PodRecord? pod, CancellationToken deadline)
    {
        if (sockets.Request is not { Name: { } name } request)
            return [];
        var isClusterFirst = pod is { DnsPolicy: null or "ClusterFirstWithHostNet" };
        var ofNode = pod?.DnsPolicy == "None" ? [] : await ReadNodeSettingsAsync();
        var servers = isClusterFirst ? request.Resolvers : NodeSetting("nameserver").Select(IpAddress.ParseOrNull).OfType<IpAddress>();
        var resolvers = servers.Union(NameSettings.Split(pod?.Names?.Nameservers).Select(IpAddress.ParseOrNull).OfType<IpAddress>()).Take(3).ToList();
        var domain = isClusterFirst && resolvers is [var first, ..] ? await FindClusterDomainAsync(first, deadline) : null;
        string[] ofCluster = domain is null ? [] : [$"{pod!.Namespace}.svc.{domain}", $"svc.{domain}", domain];
        var names = Candidates(name, [.. ofCluster, .. NodeSetting("search"), .. NameSettings.Split(pod?.Names?.Searches)],
            pod?.Names?.Ndots ?? (isClusterFirst ? ClusterNdots : 1));
        names.ForEach(sockets.AddLookup);
        var replicas = resolvers.Intersect(request.Resolvers).Any() ? request.ResolverReplicas : [];
        var lookups = resolvers.Select(resolver => SearchAsync(new ProbeEndpoint(resolver, DnsLayout.DnsPort), names, isReplica: false, deadline))
            .Concat(replicas.Select(replica => SearchAsync(replica, names, isReplica: true, deadline)));
        return [.. await Task.WhenAll(lookups)];

        IEnumerable<string> NodeSetting(string keyword) => ofNode.Where(words => words.FirstOrDefault() == keyword).SelectMany(words => words.Skip(1));
    }

    /// <summary>The agent runs on the host network, so the kubelet has given it the node's settings.</summary>
    private static async Task<string[][]> ReadNodeSettingsAsync() => File.Exists("/etc/resolv.conf")
        ? [.. (await File.ReadAllLinesAsync("/etc/resolv.conf")).Select(line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))]
        : [];

    /// <summary>A recursive query of class IN (RFC 1035, 4.1). The library encodes one only for its own sockets, which are in the agent's namespace.</summary>
    private static byte[] EncodeQuery(DomainName name, RecordType type) =>
    [
        .. RandomNumberGenerator.GetBytes(2), 1, 0, 0, 1, 0, 0, 0, 0, 0, 0,
        .. name.Labels.SelectMany(label => Encoding.ASCII.GetBytes(label).Prepend((byte)label.Length)), 0, 0, (byte)type, 0, 1,
    ];

    private static string ErrorOf(ReturnCode code) => code switch
    {
        ReturnCode.NoError => FailedLookup.NoAddress,
        ReturnCode.NxDomain => FailedLookup.NoSuchName,
        ReturnCode.Refused => FailedLookup.Refused,
        _ => FailedLookup.ServerFailure,
    };

    /// <summary>The cluster's DNS names its own Service as NAME.NAMESPACE.svc.DOMAIN.</summary>
    private async Task<string> FindClusterDomainAsync(IpAddress resolver, CancellationToken deadline)
    {
        using var soon = CancellationTokenSource.CreateLinkedTokenSource(deadline);
        soon.CancelAfter(s_domainTime);
        var reverse = $"{resolver.ToIPAddress().GetReverseLookupDomain()}".TrimEnd('.');
        sockets.AddLookup(reverse);
        var answer = await AskAsync(new ProbeEndpoint(resolver, DnsLayout.DnsPort), reverse, RecordType.Ptr, soon.Token);
        var labels = answer.Message?.AnswerRecords.OfType<PtrRecord>().FirstOrDefault()?.PointerDomainName.Labels;
        return labels is [_, _, "svc", _, ..] ? string.Join('.', labels[3..]) : DefaultDomain;
    }

    private async Task<LookupProbe> SearchAsync(ProbeEndpoint resolver, List<string> names, bool isReplica, CancellationToken deadline)
    {
        var (began, name) = (sockets.Time.GetTimestamp(), sockets.Request.Name!.TrimEnd('.'));
        var result = new LookupProbe(resolver.Address, ProbeOutcome.Answered, name, FailedLookup.NoSuchName, [], 0, isReplica);
        // Each name has its share of the time, so that one without an answer does not hide the later ones.
        foreach (var candidate in names)
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(deadline);
            patience.CancelAfter(s_retryTime * 1.5);
            var answers = await Task.WhenAll(new[] { RecordType.A, RecordType.Aaaa }.Select(type => AskAsync(resolver, candidate, type, patience.Token)));
            var addresses = answers.SelectMany(answer => answer.Message?.AnswerRecords.OfType<AddressRecordBase>() ?? []).Select(record => record.Address);
            var (outcome, message) = answers.MaxBy(answer => (answer.Outcome, answer.Message?.ReturnCode));
            var error = message is null ? null : ErrorOf(message.ReturnCode);
            result = result with { Milliseconds = (long)sockets.Time.GetElapsedTime(began).TotalMilliseconds };
            if (addresses.Select(IpAddress.From).Take(ProbeRequest.MaxTargets).ToImmutableArray() is { IsEmpty: false } found)
                return result with { Outcome = ProbeOutcome.Answered, Name = candidate, Error = null, Addresses = found };
            if (error is not (FailedLookup.NoSuchName or FailedLookup.NoAddress) && result.Obstacle is null)
                result = result with { Outcome = outcome, Error = error, Obstacle = candidate };
            else if (error == FailedLookup.NoAddress && result.Obstacle is null)
                result = result with { Error = error };
        }
        return result;
    }

    private async Task<(ProbeOutcome Outcome, DnsMessage? Message)> AskAsync(ProbeEndpoint resolver, string name, RecordType type, CancellationToken deadline)
    {
        if (!DomainName.TryParse(name, out var domain))
            return (ProbeOutcome.Answered, new DnsMessage { ReturnCode = ReturnCode.NxDomain });
        var query = EncodeQuery(domain!, type);
        try
        {
            var answer = await ExchangeAsync(resolver, query, ProtocolType.Udp, deadline);
            return (ProbeOutcome.Answered, answer.IsTruncated ? await ExchangeAsync(resolver, query, ProtocolType.Tcp, deadline) : answer);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The parser has no exception type of its own.
            return (ProbeSockets.OutcomeOf(e), null);
        }
    }

    private async Task<DnsMessage> ExchangeAsync(ProbeEndpoint resolver, byte[] query, ProtocolType protocol, CancellationToken deadline)
    {
        using var socket = sockets.Open(resolver.Address, resolver.Port, protocol);
        await socket.ConnectAsync(resolver.Address.ToIPAddress(), resolver.Port, deadline);
        byte[] bytes = protocol == ProtocolType.Tcp ? [(byte)(query.Length >> 8), (byte)query.Length, .. query] : query;
        await socket.SendAsync(bytes, deadline);
        if (protocol == ProtocolType.Tcp)
        {
            await using var stream = new NetworkStream(socket);
            var length = new byte[2];
            await stream.ReadExactlyAsync(length, deadline);
            var message = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
            await stream.ReadExactlyAsync(message, deadline);
            return DnsMessage.Parse(message);
        }
        var buffer = new byte[MaxDatagramBytes];
        var receiving = socket.ReceiveAsync(buffer, deadline).AsTask();
        if (await Task.WhenAny(receiving, Task.Delay(s_retryTime, sockets.Time, deadline)) != receiving)
            await socket.SendAsync(bytes, deadline);
        return DnsMessage.Parse(buffer[..await receiving]);
    }
}
