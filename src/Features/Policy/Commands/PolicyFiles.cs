using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;

namespace Fabric.Policy;

/// <summary>The policies in manifest files, as kubectl apply accepts them.</summary>
/// <param name="Policies">Each object as JSON.</param>
/// <param name="SkippedObjects">The names of objects that are not policies. These objects are not sent, because they may include Secrets.</param>
internal sealed record PolicyFiles(ImmutableArray<JsonElement> Policies, ImmutableArray<string> SkippedObjects)
{
    private static readonly string[] s_extensions = [".yaml", ".yml", ".json"];

    /// <param name="names">Files or folders; - is standard input.</param>
    /// <param name="ns">The namespace of policies that specify none.</param>
    /// <exception cref="CommandException">A file can't be read or is invalid. The message lists all errors.</exception>
    public static async Task<PolicyFiles> ReadAsync(IReadOnlyCollection<string> names, string ns, CancellationToken cancellationToken)
    {
        var parser = new PolicyFileParser(ns);
        foreach (var file in names.SelectMany(FilesIn))
        {
            var source = file == "-" ? "standard input" : file;
            try
            {
                parser.Add(source, await YamlObjects.ReadTextAsync(file, cancellationToken));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
            {
                parser.Errors.Add($"-f {file}: {e.Message}");
            }
        }
        return parser.Build(names);
    }

    /// <summary>The policies in one file's text.</summary>
    /// <param name="name">The file name, for error messages.</param>
    /// <exception cref="CommandException">The text is invalid or contains no policy. The message lists all errors.</exception>
    public static PolicyFiles Read(string name, string text, string ns)
    {
        var parser = new PolicyFileParser(ns);
        parser.Add(name, text);
        return parser.Build([name]);
    }

    /// <summary>All policies as one List object.</summary>
    public byte[] ToJson()
    {
        using var list = new MemoryStream();
        using (var writer = new Utf8JsonWriter(list))
        {
            writer.WriteStartObject();
            writer.WriteString("apiVersion", "v1");
            writer.WriteString("kind", "List");
            writer.WriteStartArray("items");
            foreach (var policy in Policies)
                policy.WriteTo(writer);
            writer.WriteEndArray();
            writer.WriteEndObject();
        }
        return list.ToArray();
    }

    private static IEnumerable<string> FilesIn(string name) => Directory.Exists(name)
        ? Directory.GetFiles(name).Where(f => s_extensions.Contains(Path.GetExtension(f))).Order(StringComparer.Ordinal)
        : [name];

    private static string NameOf(JsonElement o)
    {
        return $"{Text(o, "kind") ?? "an object without kind"} {(o.TryGetProperty("metadata", out var metadata) ? Text(metadata, "name") : null)}".TrimEnd();

        static string? Text(JsonElement parent, string name) => parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var field)
            && field.ValueKind == JsonValueKind.String ? field.GetString() : null;
    }

    private sealed class PolicyFileParser(string ns)
    {
        private readonly ImmutableArray<JsonElement>.Builder _policies = ImmutableArray.CreateBuilder<JsonElement>();
        private readonly ImmutableArray<string>.Builder _skipped = ImmutableArray.CreateBuilder<string>();

        /// <summary>All errors, each with its location.</summary>
        public List<string> Errors { get; } = [];

        public void Add(string source, string text)
        {
            try
            {
                foreach (var (document, o) in YamlObjects.Read(text))
                {
                    if (PolicyManifest.Read(o, ns) is not { } policy)
                    {
                        _skipped.Add(NameOf(o));
                        continue;
                    }
                    _policies.Add(o);
                    Errors.AddRange(
                        policy.Problems.Select(p => string.Create(CultureInfo.InvariantCulture, $"{source}, document {document} ({policy.Ref}): {p}")));
                }
            }
            catch (FormatException e)
            {
                Errors.Add($"{source}, {e.Message}");
            }
        }

        public PolicyFiles Build(IReadOnlyCollection<string> names)
        {
            if (Errors.Count > 0)
                throw new CommandException(ExitCode.Usage, [.. Errors]);
            if (names.Count > 0 && _policies.Count == 0)
            {
                throw new CommandException(ExitCode.Usage, $"there is no policy in {string.Join(", ", names)}"
                    + (_skipped.Count == 0 ? "" : $", only {string.Join(", ", _skipped)}")
                    + ": write a NetworkPolicy, ClusterNetworkPolicy or MultiNetworkPolicy");
            }
            return new PolicyFiles(_policies.ToImmutable(), _skipped.ToImmutable());
        }
    }
}
