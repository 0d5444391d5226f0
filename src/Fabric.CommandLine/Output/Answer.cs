using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Cli;

/// <summary>Writes an answer that the command found itself: as one JSON document, or as text for people.</summary>
internal static class Answer
{
    public static async Task WriteAsync<T>(
        CommonOptions common, ParseResult parsed, T answer, Func<DiagnosticsJson, JsonTypeInfo<T>> json, Action<T, TextWriter> write)
    {
        await using var output = FabricCommand.Buffered();
        if (common.IsJson(parsed))
            output.Write($"{JsonSerializer.Serialize(answer, json(DiagnosticsJson.Default))}\n");
        else
            write(answer, output);
    }
}
