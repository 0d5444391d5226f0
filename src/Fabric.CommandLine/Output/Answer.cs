using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Commands;

namespace Fabric.CommandLine.Output;

/// <summary>Writes an answer that the command found itself: as one JSON document, or as text for people.</summary>
public static class Answer
{
    public static async Task WriteAsync<T>(
        CommonOptions common, ParseResult parsed, T answer, Func<JsonTypeInfo<T>> json, Action<T, TextWriter> write)
    {
        await using var output = AnswerStream.Buffered();
        if (common.IsJson(parsed))
            output.Write($"{JsonSerializer.Serialize(answer, json())}\n");
        else
            write(answer, output);
    }
}
