using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Microsoft.Extensions.Logging;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// The cache files that ovs-cni reads on DEL: one for each attachment, <c>CONTAINER-IFNAME</c>, and one more for each of its mirror plugins. Fabric writes
/// them too, so that ovs-cni can delete Fabric's attachments. Fabric does not need them for its own.
/// </summary>
/// <param name="folder"><c>/var/lib/cni/ovs-cni/cache</c>, except in tests.</param>
public sealed class OvsCache(string folder, ILogger<OvsCache> log)
{
    public const string Folder = "/var/lib/cni/ovs-cni/cache";

    /// <summary>Only Fabric's files have this member, which ovs-cni ignores.</summary>
    private const string FabricMarkerKey = "fabric.cni.dev/own";

    /// <summary>The CNI version in which ovs-cni stores results.</summary>
    private const string ResultVersion = "1.0.0";

    private bool _hasFailed;

    /// <summary>Writes the attachment's file. A failure is only logged.</summary>
    public Task WriteAsync(AttachmentId attachment, CniConfiguration configuration, UserBridgePort port) => Task.Run(() => TryWrite(() =>
    {
        var netconf = JsonObject.Create(OvsFlatFile.ApplyDefaults(JsonElement.Parse(configuration.Raw.Span)))!;
        netconf.Remove(CniProtocol.OvsCniDefaultsKey);
        netconf.Remove(CniProtocol.OvsCniDefaultsPathKey);
        netconf.Remove("prevResult");
        netconf["bridge"] = port.Bridge;
        var cached = new JsonObject
        {
            ["Netconf"] = netconf,
            ["OrigIfName"] = port.Function?.NetDevice ?? "",
            ["UserspaceMode"] = port.Function is { NetDevice: null },
            ["VdpaType"] = "",
            [FabricMarkerKey] = true,
        };
        Write(PathOf(attachment), cached);
    }));

    /// <summary>Reads the attachment's file; null if it is missing or invalid.</summary>
    public Task<OvsCacheEntry?> ReadAsync(AttachmentId attachment) => Task.Run(() =>
    {
        try
        {
            using var cached = JsonDocument.Parse(File.ReadAllBytes(PathOf(attachment)));
            var netconf = cached.RootElement.GetProperty("Netconf");
            var address = cached.RootElement.TryGetProperty(FabricMarkerKey, out _) ? "" : CniJson.String(netconf, "deviceID");
            var device = CniJson.String(cached.RootElement, "OrigIfName");
            var function = PciAddressRule.IsValid(address) ? new VirtualFunction(address, device.Length > 0 ? device : null, default, 0) : null;
            return new OvsCacheEntry(OvsNetworkReader.ReadDatabase(netconf), function);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or KeyNotFoundException or InvalidOperationException
            or CniJsonException)
        {
            return null;
        }
    });

    /// <summary>Deletes the attachment's files, including those of mirror plugins.</summary>
    public Task DeleteAsync(AttachmentId attachment) =>
        DeleteAsync(PathOf(attachment), PathOf(attachment, isConsumer: false), PathOf(attachment, isConsumer: true));

    /// <summary>Writes the file of a mirror plugin, from which ovs-cni takes the port's name. A failure is only logged.</summary>
    public Task WriteMirrorsAsync(AttachmentId attachment, bool isConsumer, CniResult previous) => Task.Run(() => TryWrite(() =>
    {
        var cached = new JsonObject { ["PrevResult"] = JsonNode.Parse(CniResultWriter.Write(previous, ResultVersion)) };
        Write(PathOf(attachment, isConsumer), cached);
    }));

    /// <summary>Whether a mirror plugin has a cache file for the attachment.</summary>
    public Task<bool> HasMirrorsAsync(AttachmentId attachment, bool isConsumer) => Task.Run(() => File.Exists(PathOf(attachment, isConsumer)));

    public Task DeleteMirrorsAsync(AttachmentId attachment, bool isConsumer) => DeleteAsync(PathOf(attachment, isConsumer));

    private Task DeleteAsync(params ImmutableArray<string> paths) => Task.Run(() => TryWrite(() =>
    {
        foreach (var path in paths.Where(File.Exists))
            File.Delete(path);
    }));

    private void Write(string path, JsonObject cached)
    {
        Directory.CreateDirectory(folder);
        AtomicFile.Write(path, Encoding.UTF8.GetBytes(cached.ToJsonString()), UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    private string PathOf(AttachmentId attachment) => Path.Combine(folder, $"{attachment.Container}-{attachment.IfName}");

    private string PathOf(AttachmentId attachment, bool isConsumer) => PathOf(attachment) + (isConsumer ? "_cons" : "_prod");

    private void TryWrite(Action work)
    {
        try
        {
            work();
            _hasFailed = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_hasFailed)
                log.LogWarning("ovs-cni's cache files can't be written, so after a rollback it can't delete the ports that Fabric attaches: {Reason}",
                    e.Message);
            _hasFailed = true;
        }
    }
}

/// <summary>ovs-cni's cached data about an attachment.</summary>
/// <param name="Database">The bridge's OVSDB endpoint, as in <see cref="OvsNetwork.Database"/>.</param>
/// <param name="Function">The virtual function that ovs-cni itself has attached; null if there is none.</param>
public sealed record OvsCacheEntry(string Database, VirtualFunction? Function);
