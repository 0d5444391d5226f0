using System.Collections.Immutable;

namespace Fabric.Ovs.OpenFlow;

/// <summary>Reads the arguments of <c>learn(…)</c>.</summary>
internal static class LearnParser
{
    internal static LearnAction Read(string arguments)
    {
        var learn = new LearnAction(1);
        var parts = ImmutableArray.CreateBuilder<LearnedPart>();
        foreach (var term in FlowTerms.Split(arguments))
        {
            var (name, value) = FlowTerms.SplitTerm(term);
            ushort ReadUInt16() => (ushort)NumberText.Read(value, ushort.MaxValue, $"learn {name}");
            switch (name)
            {
                case "table":
                    learn = learn with { Table = (byte)NumberText.Read(value, 254, "learn table") };
                    break;
                case "idle_timeout":
                    learn = learn with { IdleTimeout = ReadUInt16() };
                    break;
                case "hard_timeout":
                    learn = learn with { HardTimeout = ReadUInt16() };
                    break;
                case "fin_idle_timeout":
                    learn = learn with { FinIdleTimeout = ReadUInt16() };
                    break;
                case "fin_hard_timeout":
                    learn = learn with { FinHardTimeout = ReadUInt16() };
                    break;
                case "priority":
                    learn = learn with { Priority = ReadUInt16() };
                    break;
                case "cookie":
                    learn = learn with { Cookie = (ulong)NumberText.Read(value, ulong.MaxValue, "learn cookie") };
                    break;
                case "send_flow_rem":
                    learn = learn with { SendsFlowRemoved = true };
                    break;
                case "delete_learned":
                    learn = learn with { GoesWithTeacher = true };
                    break;
                case "load":
                    parts.Add(ReadLoad(term, value));
                    break;
                case "limit" or "result_dst" or "output":
                    throw new FormatException($"the action 'learn({arguments})' is not supported");
                default:
                    parts.Add(ReadMatch(name, value));
                    break;
            }
        }

        return learn with { Parts = parts.ToImmutable() };
    }

    private static LearnedPart ReadLoad(string term, string? argument)
    {
        if (argument?.Split("->") is not [var from, var to]) throw new FormatException($"'{term}' lacks its ->FIELD");
        var target = FieldNames.ReadSubfield(to);
        return NumberText.TryRead(from, out var number) ? LearnedPart.Load(target, number) : LearnedPart.Load(target, FieldNames.ReadSubfield(from));
    }

    private static LearnedPart ReadMatch(string name, string? value)
    {
        var target = FieldNames.ReadSubfield(name);
        if (value is null) return LearnedPart.Match(target);
        if (FieldNames.IsKnown(value.Split('[')[0])) return LearnedPart.Match(target, FieldNames.ReadSubfield(value));
        if (target.Bits != target.Field.Bits) return LearnedPart.Match(target, NumberText.Read(value, UInt128.MaxValue, name));
        var (bits, mask) = ValueReader.Read(target.Field, value);
        return mask == target.Field.FullMask ? LearnedPart.Match(target, bits.ToNumber()) : throw new FormatException($"learn takes no mask, and {name}={value} has one");
    }
}
