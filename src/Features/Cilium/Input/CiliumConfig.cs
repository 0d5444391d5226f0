namespace Fabric.Cilium;

/// <summary>Cilium's settings, by their keys in the ConfigMap cilium-config. Helm values are translated to these keys.</summary>
/// <param name="Source">The object that has them; null if the input has none.</param>
internal sealed record CiliumConfig(SourceObject? Source, IReadOnlyDictionary<string, string> Settings)
{
    public static CiliumConfig Unknown { get; } = new(null, new Dictionary<string, string>());

    /// <returns>Null if the setting is missing or empty, so that Cilium's default applies.</returns>
    public string? this[string key] => Settings.GetValueOrDefault(key)?.Trim() is { Length: > 0 } value ? value : null;

    public bool IsOn(string key, bool byDefault = false) => bool.TryParse(this[key], out var isOn) ? isOn : byDefault;

    /// <summary>A setting whose items are separated by spaces or commas.</summary>
    public string[] List(string key) => this[key]?.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries) ?? [];
}
