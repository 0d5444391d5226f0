using Fabric.Kubernetes;
using YamlDotNet.RepresentationModel;

namespace Fabric.Agent.Options;

/// <summary>Reads options from a YAML file: one mapping of option names to scalars, or to lists of them.</summary>
public static class YamlOptions
{
    public static IReadOnlyDictionary<string, string> Read(string path, ICollection<string> errors)
    {
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        try
        {
            var documents = YamlInput.Load(YamlInput.ReadFile(path));
            if (documents.Count == 0)
                return values;
            if (documents[0].RootNode is not YamlMappingNode root)
            {
                errors.Add($"{path}: the file must be a mapping of option names to values");
                return values;
            }
            foreach (var (key, value) in root.Children)
            {
                var text = value switch
                {
                    YamlScalarNode scalar => scalar.Value ?? "",
                    YamlSequenceNode list when list.All(i => i is YamlScalarNode) =>
                        string.Join(",", list.Select(i => ((YamlScalarNode)i).Value)),
                    _ => null,
                };
                if (text is null)
                    errors.Add($"{path}, line {value.Start.Line}: {key} must be a value or a list of values");
                else
                    values[key.ToString()] = text;
            }
        }
        catch (FormatException e)
        {
            errors.Add($"{path}, {e.Message}");
        }
        catch (IOException e)
        {
            errors.Add($"{path}: {e.Message}");
        }
        catch (UnauthorizedAccessException e)
        {
            errors.Add($"{path}: {e.Message}");
        }
        return values;
    }
}
