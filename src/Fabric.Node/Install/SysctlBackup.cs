using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Agent.Base;
using Fabric.Linux;

namespace Fabric.Node.Install;

/// <summary>Records the host's sysctls that the agent has changed, so that uninstalling can restore them.</summary>
/// <remarks>A sysctl is recorded before it is written. A reboot resets all sysctls, so only records of the current boot apply.</remarks>
/// <param name="bootId">The boot id of the running kernel.</param>
public sealed class SysctlBackup(string stateDir, string bootId)
{
    private readonly Lock _lock = new();

    private string RecordPath => Path.Combine(stateDir, "sysctls.json");

    /// <summary>Records a change before it is made. The original value of this boot is kept, however often the agent sets the sysctl.</summary>
    /// <exception cref="IOException">The record can't be written.</exception>
    public void RecordOriginal(SysctlChange change)
    {
        using var scope = _lock.EnterScope();
        var recorded = Read();
        var before = recorded.TryGetValue(change.Name, out var earlier) ? earlier.Before : change.Before;
        AtomicFile.Write(RecordPath, JsonSerializer.SerializeToUtf8Bytes(
            new SysctlRecords(bootId, recorded.SetItem(change.Name, new SysctlRecord(before, change.After))),
            SysctlJson.Default.SysctlRecords), AtomicFile.Private);
    }

    /// <summary>Restores each sysctl that still has the value that the agent set.</summary>
    /// <param name="report">Receives one sentence for each setting.</param>
    /// <exception cref="IOException">The records can't be read.</exception>
    /// <exception cref="SystemCallException">A setting can't be written.</exception>
    public void RestoreOriginals(Sysctl sysctl, Action<string> report)
    {
        // The sysctls of a deleted device no longer exist.
        foreach (var (name, entry) in Read().Where(n => sysctl.Exists(n.Key)))
        {
            var current = sysctl.Read(name);
            if (current == entry.After)
                sysctl.Set(name, entry.Before);
            report(current == entry.After
                ? $"{name.Replace('/', '.')} restored from {entry.After} to {entry.Before}"
                : $"{name.Replace('/', '.')} is left at {current}: it has been changed since");
        }
    }

    private ImmutableSortedDictionary<string, SysctlRecord> Read()
    {
        try
        {
            return File.Exists(RecordPath) && JsonSerializer.Deserialize(File.ReadAllBytes(RecordPath), SysctlJson.Default.SysctlRecords) is { } records
                && records.BootId == bootId ? records.Settings : ImmutableSortedDictionary<string, SysctlRecord>.Empty;
        }
        catch (JsonException e)
        {
            throw new IOException($"{RecordPath} is damaged: {e.Message}", e);
        }
    }
}

internal sealed record SysctlRecords(string BootId, ImmutableSortedDictionary<string, SysctlRecord> Settings);

internal sealed record SysctlRecord(string Before, string After);

[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(SysctlRecords))]
internal sealed partial class SysctlJson : JsonSerializerContext;
