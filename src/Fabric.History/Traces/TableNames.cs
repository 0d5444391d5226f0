using System.Globalization;
using Fabric.Entities;

namespace Fabric.History;

/// <summary>Display names of the pipeline's tables (docs/ovs-pipeline.md).</summary>
public static class TableNames
{
    public static string Of(byte table) => Enum.IsDefined((PipelineTable)table)
        ? ((PipelineTable)table).ToString()
        : FeatureTable.All.FirstOrDefault(feature => (byte)feature.Number == table)?.Name ?? table.ToString(CultureInfo.InvariantCulture);
}
