using System.Text.Json;

namespace Fabric.Kubernetes;

/// <summary>The command line of a control plane component.</summary>
/// <param name="source">The source object, for messages.</param>
public sealed class ComponentFlags(string source, IReadOnlyList<string> arguments)
{
    public string Source { get; } = source;

    /// <summary>Reads a pod's flags. Some distributions wrap the command in <c>sh -c</c>, so arguments are split at white space.</summary>
    internal static ComponentFlags Of(ControlPlanePod pod) => new($"Pod {ObjectKey.Of(pod)}",
    [
        .. (pod.Spec?.Containers ?? []).SelectMany(c => (c.Command ?? []).Concat(c.Args ?? []))
            .SelectMany(argument => argument.Split([' ', '\t', '\n', '"', '\''], StringSplitOptions.RemoveEmptyEntries)),
    ]);

    /// <returns>Null unless the node runs a k3s server, which publishes its arguments and its configuration file in an annotation.</returns>
    public static ComponentFlags? FromK3sServer(NodeObject node)
    {
        try
        {
            return node.Metadata.Annotations?.GetValueOrDefault("k3s.io/node-args") is { } text
                && JsonSerializer.Deserialize(text, DetectionJson.Default.StringArray) is ["server", ..] arguments
                ? new ComponentFlags($"the k3s server on Node {node.Metadata.Name}", [.. arguments.OfType<string>()])
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>The values of <c>--NAME=VALUE</c> and <c>--NAME VALUE</c>, separated by commas; null if there are none.</summary>
    public string? this[string name]
    {
        get
        {
            var values = string.Join(',', arguments.Select(ValueAt).Where(text => text is { Length: > 0 }));
            return values.Length > 0 ? values : null;

            string? ValueAt(string arg, int index)
            {
                if (arg.StartsWith($"--{name}=", StringComparison.Ordinal))
                    return arg[(name.Length + 3)..];
                return arg == $"--{name}" ? arguments.ElementAtOrDefault(index + 1) : null;
            }
        }
    }

    /// <summary>A boolean flag takes its value only after an equals sign, and is true without one.</summary>
    public bool IsEnabled(string name) => arguments.LastOrDefault(arg => arg.Split('=')[0] == $"--{name}")?.Split('=') is [_] or [_, "true" or "True" or "1"];
}
