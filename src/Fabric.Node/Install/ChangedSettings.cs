using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Agent.Base;
using Fabric.Linux;

namespace Fabric.Node.Install;

/// <summary>Notes which kernel settings of the host the agent has changed, so that they can be set back.</summary>
/// <remarks>A setting is noted before it is written. A boot sets all back by itself, so only notes of this boot count.</remarks>
/// <param name="bootId">That of the running kernel.</param>
public sealed class ChangedSettings(string stateDir, string bootId)
{
    private string NotePath => Path.Combine(stateDir, "sysctls.json");

    /// <summary>Notes a change that is about to be made. The first value of this boot stays noted, however often the agent sets it again.</summary>
    /// <exception cref="IOException">The note can't be written.</exception>
    public void WillChange(SysctlChange change)
    {
        var noted = Read();
        var before = noted.TryGetValue(change.Name, out var earlier) ? earlier.Before : change.Before;
        AtomicFile.Write(NotePath, JsonSerializer.SerializeToUtf8Bytes(
            new SettingNotes(bootId, noted.SetItem(change.Name, new SettingNote(before, change.After))), SettingJson.Default.SettingNotes), AtomicFile.Private);
    }

    /// <summary>Sets back what still has the value that the agent gave it.</summary>
    /// <param name="report">Receives one sentence for each setting.</param>
    /// <exception cref="IOException">The notes can't be read.</exception>
    /// <exception cref="SystemCallException">A setting can't be written.</exception>
    public void SetBack(Sysctl sysctl, Action<string> report)
    {
        // Those of a device that is gone went with it.
        foreach (var (name, note) in Read().Where(n => sysctl.Exists(n.Key)))
        {
            var now = sysctl.Read(name);
            if (now == note.After)
                sysctl.Set(name, note.Before);
            report(now == note.After
                ? $"{name.Replace('/', '.')} set back from {note.After} to {note.Before}"
                : $"{name.Replace('/', '.')} is left at {now}: it has been changed since");
        }
    }

    private ImmutableSortedDictionary<string, SettingNote> Read()
    {
        try
        {
            return File.Exists(NotePath) && JsonSerializer.Deserialize(File.ReadAllBytes(NotePath), SettingJson.Default.SettingNotes) is { } notes
                && notes.BootId == bootId ? notes.Settings : ImmutableSortedDictionary<string, SettingNote>.Empty;
        }
        catch (JsonException e)
        {
            throw new IOException($"{NotePath} is damaged: {e.Message}", e);
        }
    }
}

internal sealed record SettingNotes(string BootId, ImmutableSortedDictionary<string, SettingNote> Settings);

internal sealed record SettingNote(string Before, string After);

[JsonSourceGenerationOptions(WriteIndented = true)]
[JsonSerializable(typeof(SettingNotes))]
internal sealed partial class SettingJson : JsonSerializerContext;
