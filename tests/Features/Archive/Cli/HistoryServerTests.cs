using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Fabric.Archive;
using Fabric.HistoryServer;
using Fabric.Lab;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;
using static Fabric.Cli.Tests.RunningServer;

namespace Fabric.Cli.Tests;

/// <summary>The server's ports, with the agent's client.</summary>
[Trait("Feature", "archive")]
public sealed class HistoryServerTests : IAsyncLifetime
{
    private RunningServer _server = null!;

    public async Task InitializeAsync() => _server = await RunningServer.StartAsync();

    public async Task DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public async Task Only_the_agents_certificate_opens_the_archive()
    {
        var segment = SegmentAt(DateTimeOffset.UtcNow);
        await _server.SendAsync(ArchiveRoutes.Segment, segment.Bytes);
        var path = $"{ArchiveRoutes.Segment}?key={segment.Id.Key}";
        Assert.Equal(segment.Bytes, await _server.SendAsync(path));

        var foreign = LabHistoryCertificates.Create(Path.Combine(_server.Folder, "foreign")).Agent;
        File.Copy(Path.Combine(_server.Certificates.Agent, "ca.crt"), Path.Combine(foreign, "ca.crt"), overwrite: true);
        await Assert.ThrowsAsync<ArchiveException>(() => _server.SendAsync(path, tls: foreign));
        await Assert.ThrowsAsync<ArchiveException>(() => _server.SendAsync(path, tls: _server.Certificates.Server));
        using var anonymous = new HttpClient(
            new SocketsHttpHandler { UseProxy = false, SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true } });
        await Assert.ThrowsAsync<HttpRequestException>(() => anonymous.GetAsync(_server.Url + path));
        Assert.Equal(HttpStatusCode.NotFound, (await anonymous.GetAsync(_server.MetricsUrl + path)).StatusCode);
        Assert.Contains("fabric_history_server_stored_bytes", await anonymous.GetStringAsync($"{_server.MetricsUrl}/metrics"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public async Task An_agent_whose_certificate_is_rejected_names_that_cause(int bodyLength)
    {
        var foreign = LabHistoryCertificates.Create(Path.Combine(_server.Folder, "foreign")).Agent;
        File.Copy(Path.Combine(_server.Certificates.Agent, "ca.crt"), Path.Combine(foreign, "ca.crt"), overwrite: true);
        // The client sees the end of the stream, a reset or a broken pipe, depending on how much it has sent when the server closes.
        for (var round = 0; round < 10; round++)
        {
            var refusal = await Assert.ThrowsAsync<ArchiveException>(() => _server.SendAsync(ArchiveRoutes.Segment, new byte[bodyLength], foreign));
            Assert.EndsWith("it closed the connection, and may not trust the client certificate", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_agent_trusts_only_its_authority_and_both_follow_a_renewal()
    {
        var foreign = LabHistoryCertificates.Create(Path.Combine(_server.Folder, "foreign")).Agent;
        File.Copy(Path.Combine(foreign, "ca.crt"), Path.Combine(_server.Certificates.Agent, "ca.crt"), overwrite: true);
        var refusal = await Assert.ThrowsAsync<ArchiveException>(() => _server.SendAsync(ArchiveRoutes.Nodes));
        Assert.EndsWith("which is not a trusted authority", refusal.Message, StringComparison.Ordinal);

        LabHistoryCertificates.Create(_server.Folder);
        Assert.Equal("""{"nodes":[],"hours":[]}""", Encoding.UTF8.GetString(await _server.SendAsync(ArchiveRoutes.Nodes)));
    }

    [Theory]
    [InlineData(true, "can't be reached: its certificate 'CN=fabric-history' expired on", "needs attention: 'CN=fabric-history' in")]
    [InlineData(false, "it refuses the client certificate 'CN=fabric-node'", "port for agents from 127.0.0.1: its certificate 'CN=fabric-node'")]
    public async Task An_expired_certificate_is_called_expired_on_both_sides(bool isServers, string agentSays, string serverSays)
    {
        var end = _server.Now.AddHours(1);
        LabHistoryCertificates.Create(_server.Folder, isServers ? end : null, isServers ? null : end);
        _server.Now = end.AddMinutes(1);

        var refusal = await Assert.ThrowsAsync<ArchiveException>(() => _server.UploadAsync(SegmentAt(_server.Now)));
        await _server.MaintainAsync();

        Assert.All([(agentSays, refusal.Message), (serverSays, Assert.Single(_server.Log))], said =>
        {
            Assert.Contains(said.Item1, said.Item2, StringComparison.Ordinal);
            Assert.Contains($"expired on {end:yyyy-MM-dd HH:mm} UTC", said.Item2, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task The_list_of_nodes_has_the_hours_of_short_lived_ones()
    {
        var hour = SegmentId.HourOf(DateTimeOffset.UtcNow).AddHours(-3);
        foreach (var segment in new[] { SegmentAt(hour.AddHours(-1)), SegmentAt(hour, "short"), SegmentAt(hour.AddHours(1)) })
            await _server.SendAsync(ArchiveRoutes.Segment, segment.Bytes);
        var list = JsonSerializer.Deserialize(await _server.SendAsync(ArchiveRoutes.Nodes), ArchiveJson.Default.NodeList)!;
        Assert.Equal(["a", "short"], list.Nodes.Select(node => node.Value));
        Assert.Equal(new NodeHours(new NodeName("short"), hour, hour), Assert.Single(list.Hours!.Value));
    }

    [Theory]
    [InlineData("segment?key=../fabric-history/tls.key", "a segment's key")]
    [InlineData("index?prefix=pods/../..", "pods/NAMESPACE/NAME")]
    [InlineData("segments?node=..", "a node's name")]
    [InlineData("nodes?since=soon", "a time")]
    public async Task An_invalid_parameter_is_named(string request, string expected)
    {
        var refusal = await Assert.ThrowsAsync<ArchiveException>(() => _server.SendAsync($"/v1/history/{request}"));

        Assert.Equal(HttpStatusCode.BadRequest, refusal.Status);
        Assert.Contains($"must be {expected}", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "does not exist")]
    [InlineData(true, "can't read its storage")]
    public async Task Only_storage_errors_are_hidden_from_a_team(bool isUnreadable, string expected)
    {
        var key = SegmentAt(DateTimeOffset.UtcNow).Id.Key;
        if (isUnreadable)
            Directory.CreateDirectory(Path.Combine(_server.Storage, key));
        using var body = new MemoryStream();
        var context = new DefaultHttpContext
        {
            Request = { Method = "GET", Path = ArchiveRoutes.Segment, QueryString = QueryString.Create("key", key) }, Response = { Body = body },
        };

        await _server.Get<ArchiveApi>().HandleAsync(context, HistoryServer.ArchiveCaller.Team);

        Assert.EndsWith(expected, JsonSerializer.Deserialize(body.ToArray(), AdminJson.Default.AdminError)!.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_or_future_segment_changes_nothing()
    {
        foreach (var bytes in new[] { [], SegmentAt(DateTimeOffset.UtcNow).Bytes[..^1], SegmentAt(DateTimeOffset.UtcNow.AddDays(1)).Bytes })
            Assert.Equal(HttpStatusCode.BadRequest, (await Assert.ThrowsAsync<ArchiveException>(() => _server.SendAsync(ArchiveRoutes.Segment, bytes))).Status);

        Assert.Contains("refused an upload for an unknown node from 127.0.0.1: the segment is refused: it does not match its checksum", _server.Log);
        Assert.Contains("refused an upload for a from 127.0.0.1: the clock of a is over 5 minutes ahead: synchronize it", _server.Log);
        Assert.False(Directory.Exists(Path.Combine(_server.Storage, "segments")) || Directory.Exists(Path.Combine(_server.Storage, "index")));
    }

    [Fact]
    public void A_changed_segment_with_a_valid_checksum_is_read_or_refused()
    {
        var (original, random, refused) = (SegmentAt(DateTimeOffset.UnixEpoch.AddYears(56)).Bytes, new Random(1), 0);
        for (var round = 0; round < 2000; round++)
        {
            var bytes = original[..^SHA256.HashSizeInBytes];
            bytes[random.Next(bytes.Length)] = (byte)random.Next(128);
            if (Record.Exception(() => Segment.Parse([.. bytes, .. SHA256.HashData(bytes)]).Records().Count()) is not { } failure)
                continue;
            Assert.IsType<InvalidDataException>(failure);
            refused++;
        }
        Assert.InRange(refused, 1000, 1999);
    }
}
