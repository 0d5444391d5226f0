namespace Fabric.Ovs.OpenFlow;

/// <summary>Parses actions in ovs-ofctl's syntax, including legacy forms.</summary>
internal static class ActionParser
{
    private const string CheckPacketLarger = "check_pkt_larger(";

    /// <summary>Parses the text after "actions=". <paramref name="match"/> resolves protocol-dependent names such as mod_tp_dst.</summary>
    internal static ActionList Read(string text, Match match)
    {
        var terms = FlowTerms.Split(text);
        if (terms.Count == 0) throw new FormatException("there are no actions; to drop packets, write actions=drop");
        if (terms is ["drop"]) return [];
        var actions = terms.ConvertAll(term => ReadOne(term, match));
        return [.. actions];
    }

    private static FlowAction ReadOne(string term, Match match)
    {
        if (OfPort.TryRead(term, out var port)) return FlowAction.Output(port);
        if (term.StartsWith(CheckPacketLarger, StringComparison.Ordinal)) return ReadCheckPacketLarger(term);
        var (name, argument) = FlowTerms.SplitTerm(term);
        return name switch
        {
            "drop" => throw new FormatException("drop can't be combined with other actions"),
            "output" => OfPort.TryRead(argument, out port)
                ? FlowAction.Output(port)
                : FlowAction.Output(FieldNames.ReadSubfield(RequireArgument(term, argument))),
            "CONTROLLER" or "controller" when NumberText.TryRead(argument, out var length) && length <= ushort.MaxValue =>
                new OutputAction(OfPort.Controller, (ushort)length),
            "controller" when ReadController(argument) is { } controller => controller,
            "set_field" => ReadSetField(term, argument),
            "load" => ReadLoad(term, argument),
            "move" => ReadMove(term, argument),
            "resubmit" => ReadResubmit(term, argument),
            "goto_table" => FlowAction.GotoTable(ReadByte(term, argument)),
            "group" => FlowAction.Group((uint)NumberText.Read(argument, uint.MaxValue, name)),
            "meter" => FlowAction.Meter((uint)NumberText.Read(argument, uint.MaxValue, name)),
            "dec_ttl" when argument is null => FlowAction.DecTtl,
            "pop_vlan" or "strip_vlan" => FlowAction.PopVlan,
            "push_vlan" => FlowAction.PushVlan((ushort)NumberText.Read(argument, ushort.MaxValue, name)),
            "ct" => CtParser.Read(RequireArgument(term, argument), match),
            "ct_clear" => FlowAction.CtClear,
            "conjunction" => ReadConjunction(term, argument),
            "learn" => LearnParser.Read(RequireArgument(term, argument)),
            "note" => FlowAction.Note(NumberText.ReadBytes(argument?.Replace(".", "", StringComparison.Ordinal), name)),
            "action" or "instruction" when argument?.StartsWith("0x", StringComparison.Ordinal) == true =>
                new OpaqueAction(Convert.ToHexStringLower(NumberText.ReadBytes(argument[2..], name)), name == "instruction"),
            _ when LegacyActionField(name) is { } field => SetField(FieldNames.FindInMatch(field, match), RequireArgument(term, argument)),
            _ => throw new FormatException($"the action '{term}' is not supported"),
        };
    }

    /// <summary>The field that an action of OpenFlow 1.0 writes.</summary>
    private static string? LegacyActionField(string action) => action switch
    {
        "mod_dl_src" or "mod_dl_dst" or "mod_nw_src" or "mod_nw_dst" or "mod_nw_tos" or "mod_nw_ecn" or "mod_nw_ttl" or
            "mod_tp_src" or "mod_tp_dst" => action[4..],
        "set_tunnel" or "set_tunnel64" => "tun_id",
        _ => null,
    };

    private static SetFieldAction ReadSetField(string term, string? argument)
    {
        var (value, name) = SplitAtArrow(term, argument);
        return SetField(FieldNames.Find(name), value);
    }

    private static SetFieldAction SetField(OxmField field, string text)
    {
        var (value, mask) = ValueReader.Read(field, text);
        return new SetFieldAction(field, value, mask);
    }

    private static FlowAction ReadLoad(string term, string? argument)
    {
        var (value, target) = SplitAtArrow(term, argument);
        return FlowAction.Load(FieldNames.ReadSubfield(target), NumberText.Read(value, UInt128.MaxValue, "load"));
    }

    private static FlowAction ReadMove(string term, string? argument)
    {
        var (source, target) = SplitAtArrow(term, argument);
        return FlowAction.Move(FieldNames.ReadSubfield(source), FieldNames.ReadSubfield(target));
    }

    private static CheckPacketLargerAction ReadCheckPacketLarger(string term) => term[CheckPacketLarger.Length..].Split(")->") is [var length, var target]
        ? new CheckPacketLargerAction((ushort)NumberText.Read(length, ushort.MaxValue, term), FieldNames.ReadSubfield(target))
        : throw new FormatException($"'{term}' is not check_pkt_larger(BYTES)->FIELD[BIT]");

    private static ControllerAction? ReadController(string? argument) => argument?.Split(',', '=') switch
    {
        ["id", var id] => new((ushort)NumberText.Read(id, ushort.MaxValue, "id")),
        ["id", var id, "meter_id", var meter] =>
            new((ushort)NumberText.Read(id, ushort.MaxValue, "id"), (uint)NumberText.Read(meter, uint.MaxValue, "meter_id")),
        _ => null,
    };

    private static ResubmitAction ReadResubmit(string term, string? argument)
    {
        var parts = RequireArgument(term, argument).Split(',');
        if (parts.Length > 3 || (parts.Length == 3 && parts[2] != "ct"))
            throw new FormatException($"'{term}' is not resubmit(PORT,TABLE) or resubmit(PORT,TABLE,ct)");
        return new ResubmitAction(
            parts[0].Length == 0 ? OfPort.InPort : OfPort.Read(parts[0], "resubmit"),
            parts.Length == 1 || parts[1].Length == 0 ? (byte)255 : ReadByte(term, parts[1]),
            parts.Length == 3);
    }

    private static ConjunctionAction ReadConjunction(string term, string? argument)
    {
        if (RequireArgument(term, argument).Split(',') is not [var id, var position] || position.Split('/') is not [var clause, var clauses])
            throw new FormatException($"'{term}' is not conjunction(ID,CLAUSE/CLAUSES)");
        var (k, n) = (ReadByte(term, clause.Trim()), ReadByte(term, clauses.Trim()));
        return n is >= 2 and <= 64 && k >= 1 && k <= n
            ? new ConjunctionAction((uint)NumberText.Read(id.Trim(), uint.MaxValue, term), k, n)
            : throw new FormatException($"'{term}' must have 2 to 64 clauses, and a clause number from 1 to that count");
    }

    private static (string From, string To) SplitAtArrow(string term, string? argument) =>
        RequireArgument(term, argument).Split("->") is [var from, var to] ? (from, to) : throw new FormatException($"'{term}' lacks its ->FIELD");

    private static string RequireArgument(string term, string? argument) =>
        argument ?? throw new FormatException($"the action '{term}' needs an argument");

    private static byte ReadByte(string term, string? argument) => (byte)NumberText.Read(argument, 255, term);
}
