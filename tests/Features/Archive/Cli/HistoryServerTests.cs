using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.Archive.Agent;
using Fabric.HistoryServer;
using Fabric.Lab;
using Fabric.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Cli.Tests;

/// <summary>The server's ports, with the agent's client.</summary>
[Trait("Feature", "archive")]
public sealed class HistoryServerTests : IAsyncLifetime
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private LabHistoryCertificates _certificates = null!;
    private WebApplication _server = null!;

    private string Storage => Path.Combine(_folder.FullName, "storage");

    public Task InitializeAsync()
    {
        _certificates = LabHistoryCertificates.Create(_folder.FullName);
        var options = new ServerOptions(
            new(IPAddress.Loopback, 0), new(IPAddress.Loopback, 0), _certificates.Server, new Retention(TimeSpan.FromDays(1), 1 << 20));
        _server = ServerHost.Build(options, new VolumeStore(Storage), TimeProvider.System);
        return _server.StartAsync();
    }

    public async Task DisposeAsync()
    {
        await _server.StopAsync();
        await _server.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Only_the_agents_certificate_opens_the_archive()
    {
        var segment = SegmentAt(DateTimeOffset.UtcNow);
        await SendAsync(ArchiveRoutes.Segment, segment.Bytes);
        var path = $"{ArchiveRoutes.Segment}?key={segment.Id.Key}";
        Assert.Equal(segment.Bytes, await SendAsync(path));

        var foreign = LabHistoryCertificates.Create(Path.Combine(_folder.FullName, "foreign")).Agent;
        File.Copy(Path.Combine(_certificates.Agent, "ca.crt"), Path.Combine(foreign, "ca.crt"), overwrite: true);
        await Assert.ThrowsAsync<ArchiveException>(() => SendAsync(path, tls: foreign));
        await Assert.ThrowsAsync<ArchiveException>(() => SendAsync(path, tls: _certificates.Server));
        using var anonymous = new HttpClient(
            new SocketsHttpHandler { UseProxy = false, SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true } });
        await Assert.ThrowsAsync<HttpRequestException>(() => anonymous.GetAsync(_server.Urls.First() + path));
        Assert.Equal(HttpStatusCode.NotFound, (await anonymous.GetAsync(_server.Urls.Last() + path)).StatusCode);
        Assert.Contains("fabric_history_server_stored_bytes", await anonymous.GetStringAsync($"{_server.Urls.Last()}/metrics"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1 << 20)]
    public async Task An_agent_whose_certificate_is_rejected_names_that_cause(int bodyLength)
    {
        var foreign = LabHistoryCertificates.Create(Path.Combine(_folder.FullName, "foreign")).Agent;
        File.Copy(Path.Combine(_certificates.Agent, "ca.crt"), Path.Combine(foreign, "ca.crt"), overwrite: true);
        // The client sees the end of the stream, a reset or a broken pipe, depending on how much it has sent when the server closes.
        for (var round = 0; round < 10; round++)
        {
            var refusal = await Assert.ThrowsAsync<ArchiveException>(() => SendAsync(ArchiveRoutes.Segment, new byte[bodyLength], foreign));
            Assert.EndsWith("it closed the connection, and may not trust the client certificate", refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_agent_trusts_only_its_authority_and_both_follow_a_renewal()
    {
        File.Copy(Path.Combine(_certificates.Agent, "tls.crt"), Path.Combine(_certificates.Agent, "ca.crt"), overwrite: true);
        Assert.Contains("certificate", (await Assert.ThrowsAsync<ArchiveException>(() => SendAsync(ArchiveRoutes.Nodes))).Message, StringComparison.Ordinal);

        LabHistoryCertificates.Create(_folder.FullName);
        Assert.Equal("""{"nodes":[],"hours":[]}""", Encoding.UTF8.GetString(await SendAsync(ArchiveRoutes.Nodes)));
    }

    [Fact]
    public async Task The_list_of_nodes_has_the_hours_of_short_lived_ones()
    {
        var hour = SegmentId.HourOf(DateTimeOffset.UtcNow).AddHours(-3);
        foreach (var segment in new[] { SegmentAt(hour.AddHours(-1)), SegmentAt(hour, "short"), SegmentAt(hour.AddHours(1)) })
            await SendAsync(ArchiveRoutes.Segment, segment.Bytes);
        var list = JsonSerializer.Deserialize(await SendAsync(ArchiveRoutes.Nodes), ArchiveJson.Default.NodeList)!;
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
        var refusal = await Assert.ThrowsAsync<ArchiveException>(() => SendAsync($"/v1/history/{request}"));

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
            Directory.CreateDirectory(Path.Combine(Storage, key));
        using var body = new MemoryStream();
        var context = new DefaultHttpContext
        {
            Request = { Method = "GET", Path = ArchiveRoutes.Segment, QueryString = QueryString.Create("key", key) }, Response = { Body = body },
        };

        await _server.Services.GetRequiredService<ArchiveApi>().HandleAsync(context, hidesErrors: true);

        Assert.EndsWith(expected, JsonSerializer.Deserialize(body.ToArray(), AdminJson.Default.AdminError)!.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_or_future_segment_changes_nothing()
    {
        foreach (var bytes in new[] { [], SegmentAt(DateTimeOffset.UtcNow).Bytes[..^1], SegmentAt(DateTimeOffset.UtcNow.AddDays(1)).Bytes })
            Assert.Equal(HttpStatusCode.BadRequest, (await Assert.ThrowsAsync<ArchiveException>(() => SendAsync(ArchiveRoutes.Segment, bytes))).Status);

        Assert.False(Directory.Exists(Storage));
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

    private static Segment SegmentAt(DateTimeOffset time, string node = "a")
    {
        using var writer = new SegmentWriter();
        writer.Add("key", "value"u8);
        var from = SegmentId.HourOf(time);
        return writer.Finish(new SegmentHeader(new SegmentId(new NodeName(node), from, from, from.AddSeconds(1)),
            new NodeIdentity("uid", [IpAddress.Parse("fd00::1")], [Cidr.Parse("10.244.1.0/24")]), [new("journal.db", 3, 7, 9)], false, ["pods/a/b"], [], []));
    }

    private async Task<byte[]> SendAsync(string path, byte[]? body = null, string? tls = null)
    {
        using var connection = new ServerConnection(new ArchiveOptions(new Uri(_server.Urls.First()), null, tls ?? _certificates.Agent, default), null);
        return await connection.SendAsync(path, body, default);
    }
}
